// SPDX-License-Identifier: BSL-1.0

// The ordinary use of ioredis. The arguments are a port and an engine.

const assert = require("node:assert/strict");
const Redis = require("ioredis");

async function main(port, engine) {
    const client = new Redis(Number(port), "127.0.0.1");
    assert.equal(await client.set("colour", "red", "EX", 1000), "OK");
    assert.ok((await client.ttl("colour")) > 900);
    assert.deepEqual(await client.mget("colour", "nothing"), ["red", null]);
    assert.equal(await client.sadd("fruit", "fig", "plum"), 2);
    assert.deepEqual((await client.smembers("fruit")).sort(), ["fig", "plum"]);

    const transaction = client.multi().incr("n").get("nothing").get("n").exec();
    if (engine === "raft") {
        assert.deepEqual(await transaction, [[null, 1], [null, null], [null, "1"]]);
        assert.equal(await client.del("n"), 1);
    } else {
        await assert.rejects(transaction, /EXECABORT.*engine raft/);
    }
    await assert.rejects(client.multi().incr("n").lpush("list", "a").exec(), /EXECABORT/);
    // The transaction leaves before the refusal of WATCH arrives.
    await Promise.all([
        assert.rejects(client.watch("n"), /WATCH is not/),
        assert.rejects(client.multi().incr("n").exec(), /EXECABORT.*WATCH/),
    ]);
    const results = await client.pipeline().incr("n").incrby("n", 5).get("n").exec();
    assert.deepEqual(results, [[null, 1], [null, 6], [null, "6"]]);
    await assert.rejects(client.incr("fruit"), /WRONGTYPE/);
    await assert.rejects(client.lpush("list", "a"), /unknown command/);

    const keys = new Set();
    for await (const page of client.scanStream({ count: 1 })) page.forEach((key) => keys.add(key));
    assert.deepEqual(keys, new Set(["colour", "fruit", "n"]));
    await client.quit();
    console.log("passed");
}

main(...process.argv.slice(2)).catch((error) => {
    console.error(error);
    process.exit(1);
});
