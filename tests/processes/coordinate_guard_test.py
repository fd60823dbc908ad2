# SPDX-License-Identifier: BSL-1.0
"""No process of a command outlives its lock, whatever happens to coordinate, its guard, its job or its terminal."""

import contextlib
import fcntl
import os
import pathlib
import pty
import signal
import unittest

from coordinate_stores import COORDINATE, ENVIRONMENT, SHORT_LEASE, Etcd, StoreTest, until

# All processes of these scripts share a file lock, so the file is free only when the last of them is gone. They ignore
# SIGTERM. In FAMILY, `timeout` makes a process group of its own and `setsid` a session.
BEGIN = 'exec 9>"$0"; flock 9; trap "" TERM; sleep 100 & '
GROUP = BEGIN + "echo works; wait"
FAMILY = BEGIN + "timeout 100 setsid -w sh -c 'echo works; exec sleep 100' & wait"


def is_free(path):
    with open(path) as file, contextlib.suppress(BlockingIOError):
        fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        return True
    return False


def child_of(pid):
    """The only child of coordinate is its guard."""
    return int(pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text())


class Signals(StoreTest):
    make_store = Etcd

    def hold(self, name, script=FAMILY, tool="lock"):
        return self.start(tool, name, *SHORT_LEASE, "--", "sh", "-c", script, self.folder / name).says("works")

    def follow(self, name):
        """Starts the next holder, which fails if a process of the first one is left."""
        return self.start("lock", name, "--", "flock", "-n", self.folder / name, "true")

    def test_the_next_holder_is_alone(self):
        kill, stop = signal.SIGKILL, signal.SIGSTOP
        # The signals are those for the guard, for coordinate, and for the process group of the job.
        cases = {"killed": (0, kill, 0), "stopped": (0, stop, 0), "job-killed": (0, 0, kill),
                 "job-stopped": (0, 0, stop), "guard-killed": (kill, 0, 0), "both-stopped": (stop, stop, 0),
                 "guard-stopped-job-killed": (stop, 0, kill), "both-killed": (kill, stop, kill)}
        holders, followers = {}, {}
        for name, (to_guard, to_coordinate, to_job) in cases.items():
            # When both are killed only the kernel is left, and it knows the process group alone.
            holder = holders[name] = self.hold(name, GROUP if name == "both-killed" else FAMILY)
            guard = child_of(holder.pid)
            os.kill(holder.pid, to_coordinate)
            os.kill(guard, to_guard)
            os.killpg(holder.pid, to_job)
            followers[name] = self.follow(name)
        for name in cases:
            with self.subTest(name):
                self.assert_ends(followers[name].ended(), 0)
                holders[name].popen.send_signal(signal.SIGCONT)
                if "killed" not in name or name == "guard-killed":
                    self.assert_ends(holders[name].ended(), 76, "the command was stopped")

    def test_a_stopped_guard_still_passes_signals_on(self):
        holder = self.hold("interrupted")
        os.kill(child_of(holder.pid), signal.SIGSTOP)
        holder.popen.send_signal(signal.SIGHUP)
        self.assert_ends(holder.ended(), 128 + signal.SIGHUP)
        self.assertTrue(is_free(self.folder / "interrupted"))

    def test_a_candidate_without_its_guard_gives_up(self):
        leader = self.hold("election", tool="elect")
        waiter = self.start("elect", "election", "--", "echo", "works").says("; waiting")
        for candidate in (waiter, leader):
            os.kill(child_of(candidate.pid), signal.SIGKILL)
        for candidate in (leader, waiter):
            self.assert_ends(candidate.ended(), 76, "the guard was killed")
        self.assertEqual(waiter.printed()[0], "")
        self.assertTrue(is_free(self.folder / "election"))


class Terminal(StoreTest):
    """Types into an interactive shell. The terminal has no echo, so a line that was typed never matches."""

    def setUp(self):
        super().setUp()
        self.screen = ""
        variables = {"lock": f"{COORDINATE} --memory lock a {' '.join(SHORT_LEASE)} --", "FAMILY": FAMILY, "PS1": "",
                     "TERM": "dumb", "HISTFILE": ""}
        self.shell, self.terminal = pty.fork()
        if self.shell == 0:
            os.chdir(self.folder)
            os.execvpe("bash", ["bash", "--norc", "--noediting", "-i"], {**ENVIRONMENT, **variables})
        os.set_blocking(self.terminal, False)
        self.type("stty -echo; echo $((6 * 7))\n", "42")

    def tearDown(self):
        self.hang_up()
        os.waitpid(self.shell, 0)

    def hang_up(self):
        if self.terminal is not None:
            os.close(self.terminal)
        self.terminal = None

    def type(self, keys, expected):
        def is_shown():
            with contextlib.suppress(BlockingIOError):
                self.screen += os.read(self.terminal, 4096).decode()
            return expected in self.screen
        os.write(self.terminal, keys.encode())
        until(is_shown, lambda: f"{expected!r} is not in {self.screen!r}")
        self.screen = self.screen.partition(expected)[2]

    def assert_command_ends(self):
        until(lambda: is_free(self.folder / "file"), lambda: "a process of the command is left")

    def test_the_command_reads_the_terminal(self):
        for rest in ("", " | cat"):
            self.type(f"$lock sh -c 'echo ready; read x; echo got $x; exit 7'{rest}; echo $PIPESTATUS.\n", "ready")
            self.type("one\n", "got one\r\n7.")

    def test_a_pager_reads_the_terminal(self):
        self.type("$lock sh -c 'echo; until test -e read; do sleep 0.02; done' | "
                  "sh -c 'read x; echo ready; read x </dev/tty; touch read; echo got $x'; echo status $?\n", "ready")
        self.type("one\n", "got one\r\nstatus 0")

    def test_a_script_gets_the_terminal_back(self):
        for command in ("true", "sh -c \"kill -9 \\$PPID; sleep 100\""):
            self.type(f"sh -c '$lock {command}; echo ready; read x; echo got $x'\n", "ready")
            self.type("one\n", "got one")

    def test_a_background_command_gets_the_terminal_by_fg(self):
        self.type("$lock sh -c 'echo ready; stty -echo; read x; echo got $x' &\n", "ready")
        self.type("fg\none\n", "got one")

    def test_ctrl_c(self):
        for rest in ("", " | cat"):
            self.type(f'$lock sh -c "$FAMILY" file{rest}\n', "works")
            self.type("\x03echo status $?\n", "status 130")
            self.assertTrue(is_free(self.folder / "file"))

    def test_ctrl_z_does_not_suspend_the_command(self):
        self.type("$lock sh -c 'trap \"echo continued\" CONT; echo ready; until read x; do :; done; echo got $x'\n",
                  "ready")
        self.type("\x1a", "continued")
        self.type("one\n", "got one")

    def test_ctrl_z_of_a_pipeline_ends_the_command_with_its_lease(self):
        self.type('$lock sh -c "$FAMILY" file | cat\n', "works")
        self.type("\x1a", "Stopped")
        self.assert_command_ends()
        self.type("fg\n", "the command was stopped")

    def test_the_shell_keeps_the_terminal_after_the_job_is_killed(self):
        self.type('$lock sh -c "$FAMILY" file\n', "works")
        os.killpg(child_of(self.shell), signal.SIGKILL)
        self.assert_command_ends()
        self.type("echo $((7 * 7))\n", "49")

    def test_the_terminal_is_closed(self):
        self.type('$lock sh -c "$FAMILY" file\n', "works")
        self.hang_up()
        self.assert_command_ends()


if __name__ == "__main__":
    unittest.main()
