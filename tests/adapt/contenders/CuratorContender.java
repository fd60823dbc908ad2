// SPDX-License-Identifier: BSL-1.0
//
// Takes locks with Curator, for zookeeper_locks_test.cpp. Arguments: SERVERS, then pairs of RECIPE and FOLDER.
// The recipe is "lock" or "election". A holder creates FOLDER-held, and gives the lock back when that node is removed.

import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.retry.RetryForever;

public class CuratorContender {
    static void hold(CuratorFramework client, String folder) throws Exception {
        client.create().forPath(folder + "-held", "yes".getBytes());
        while (client.checkExists().forPath(folder + "-held") != null) Thread.sleep(10);
    }

    static Void contend(CuratorFramework client, String recipe, String folder) throws Exception {
        if (recipe.equals("election")) {
            try (LeaderLatch latch = new LeaderLatch(client, folder, "theirs")) {
                latch.start();
                latch.await();
                hold(client, folder);
            }
        } else {
            InterProcessMutex mutex = new InterProcessMutex(client, folder);
            mutex.acquire();
            hold(client, folder);
            mutex.release();
        }
        return null;
    }

    public static void main(String[] words) {
        CuratorFramework client = CuratorFrameworkFactory.builder().connectString(words[0])
            .retryPolicy(new RetryForever(100)).defaultData("theirs".getBytes()).build();
        client.start();
        ExecutorService threads = Executors.newCachedThreadPool();
        for (int i = 1; i + 1 < words.length; i += 2) {
            String recipe = words[i], folder = words[i + 1];
            threads.submit(() -> contend(client, recipe, folder));
        }
    }
}
