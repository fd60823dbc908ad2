// SPDX-License-Identifier: BSL-1.0

// The ordinary use of node-redis, which is the npm package `redis`. The arguments are a port and an engine.

const assert = require("node:assert/strict");
const { createClient } = require("redis");

async function main(port, engine) {
    const client = await createClient({ url: `redis://127.0.0.1:${port}` }).connect();
    assert.equal(await client.set("colour", "red", { expiration: { type: "EX", value: 1000 } }), "OK");
    assert.ok((await client.ttl("colour")) > 900);
    assert.deepEqual(await client.mGet(["colour", "nothing"]), ["red", null]);
    assert.equal(await client.sAdd("fruit", ["fig", "plum"]), 2);
    assert.deepEqual((await client.sMembers("fruit")).sort(), ["fig", "plum"]);
    assert.match(await client.info(), new RegExp(`engine:${engine}`));
    assert.equal((await client.configGet("appendonly")).appendonly, "yes");
    assert.equal((await client.commandInfo(["get"]))[0].arity, 2);

    const transaction = client.multi().incr("n").get("nothing").get("n").exec();
    if (engine === "raft") {
        assert.deepEqual(await transaction, [1, null, "1"]);
        assert.equal(await client.del("n"), 1);
    } else {
        await assert.rejects(transaction, /EXECABORT.*engine raft/);
    }
    await assert.rejects(client.multi().incr("n").lPush("list", "a").exec(), /unknown command/);
    await assert.rejects(client.watch("n"), /WATCH is not/);
    await assert.rejects(client.multi().incr("n").exec(), /EXECABORT.*WATCH/);
    assert.deepEqual(await Promise.all([client.incr("n"), client.incrBy("n", 5), client.get("n")]), [1, 6, "6"]);

    const keys = new Set();
    for await (const page of client.scanIterator({ COUNT: 1 })) page.forEach((key) => keys.add(key));
    assert.deepEqual(keys, new Set(["colour", "fruit", "n"]));
    await client.close();
    console.log("passed");
}

main(...process.argv.slice(2)).catch((error) => {
    console.error(error);
    process.exit(1);
});
