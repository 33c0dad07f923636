// Tests the console's logic that needs no browser. check.sh bundles this file with esbuild.
import assert from "node:assert/strict";
import { bytes, compact, duration } from "../../client/console/base/format";
import { mergeGroups } from "../../client/console/model/cluster";
import { toCsv } from "../../client/console/model/csv";
import { describeSurvival, groupState, judge } from "../../client/console/model/health";
import { buildChains } from "../../client/console/model/locks";
import { countParameters } from "../../client/console/model/parameters";
import { listRegions, regionState, roundTripUs } from "../../client/console/model/regions";
import { timeline } from "../../client/console/model/timeline";
import { runSteps } from "./support.mjs";

/** Each letter of `zones` is a node. The first replica of each group leads it. */
function cluster(zones, placements, silent = [], coming = []) {
  const groups = placements.map((replicas, index) => ({
    id: index + 1,
    leader: replicas[0],
    term: 1,
    quarantined: false,
    replicas,
    coming,
  }));
  const nodes = [...zones].map((zone, index) => {
    const id = index + 1;
    const status = {
      troubles: [],
      warnings: [],
      groups: groups.filter(({ replicas }) => replicas.includes(id)),
      leaderless: groups.filter(({ leader }) => silent.includes(leader)),
    };
    return { id, zone, votes: true, status: silent.includes(id) ? undefined : status };
  });
  return { local: {}, nodes, groups: mergeGroups(nodes) };
}

/** In the argument, "2>1" means that 2 waits for 1. In the result, a dot is one level of depth. */
function chains(text) {
  const waits = text.split(" ").map(([pid, , blocker]) => ({ pid, blocking_pid: blocker }));
  return buildChains(waits).map((chain) =>
    chain.map(({ pid, depth }) => ".".repeat(depth) + pid).join(" "),
  );
}

await runSteps({
  health() {
    const three = [[1, 2, 3]];
    assert.equal(judge(cluster("abc", three)).label, "Healthy");
    assert.equal(
      judge(cluster("abc", three, [3])).sentence,
      "Node 3 is not answering, but all data is served.",
    );
    assert.equal(judge(cluster("abc", three, [1])).label, "Unavailable");
    assert.equal(judge(cluster("abc", three, [2, 3])).label, "Unavailable");
    assert.match(
      judge(cluster("abcabca", [...three, [4, 5, 6]], [4, 5, 6])).sentence,
      /1 of 2 Raft groups/,
    );
    assert.equal(groupState(cluster("abcd", three, [], [4]).groups[0]).label, "Copying to node 4");
  },

  regions() {
    const value = cluster("aaab", [[1, 2, 3]], [4]);
    ["fra", "ams", "iad", "iad"].forEach((region, index) => (value.nodes[index].region = region));
    value.nodes[0].status.links = [3, 4].map((peer) => ({ peer, round_trip_us: (4 - peer) * 70 }));
    const [fra, ams, iad] = listRegions(value);
    assert.deepEqual(regionState(iad), { label: "1 of 2 up", tone: "warning" });
    assert.deepEqual([roundTripUs(fra, iad), roundTripUs(fra, ams)], [70, undefined]);
    value.nodes.pop();
    value.local.region_loss = "all data survives";
    assert.match(describeSurvival(value), /or of any one zone\. All data survives\.$/);
    value.local.vote_change_risks_zone = true;
    assert.match(describeSurvival(value), /not of every zone while the voting nodes change/);
  },

  survival() {
    assert.match(describeSurvival(cluster("a", [[1]])), /not survive the loss of a node/);
    assert.match(
      describeSurvival(cluster("abc", [[1, 2, 3]], [3])),
      /not survive the loss of another/,
    );
    assert.match(describeSurvival(cluster("abb", [[1, 2, 3]])), /one node, but not of zone b/);
    assert.match(
      describeSurvival(cluster("aabbc", [[1, 2, 3, 4, 5]])),
      /2 nodes, or of any one zone/,
    );
  },

  "broken link"() {
    const three = cluster("abc", [[1, 2, 3]]);
    const five = cluster("abcde", [[1, 2, 3, 4, 5]]);
    for (const { nodes } of [three, five]) nodes[1].status.links = [{ peer: 1, state: "relayed" }];
    assert.match(judge(three).sentence, /The link between nodes 1 and 2 is broken, but all data/);
    assert.match(describeSurvival(three), /not survive the loss of node 3/);
    assert.match(describeSurvival(five), /survives the loss of any one node/);
  },

  "lock chains"() {
    assert.deepEqual(chains("6>5 2>1 3>2 4>1"), ["1 .2 ..3 .4", "5 .6"]);
    assert.deepEqual(chains("2>1 3>2 3>1"), ["1 .2 .3"]);
    assert.deepEqual(chains("3>1 3>2"), ["1 .3", "2 .3"]);
    assert.deepEqual(chains("2>1 1>2"), ["1 .2"]);
  },

  "a gap in the history stays a gap"() {
    assert.deepEqual(
      timeline([9000, 0, 1000, 1000].map((time) => ({ time, seconds: 1 }))),
      [0, 1000, 2000, 9000],
    );
  },

  "CSV has no formulas"() {
    const row = [null, "", "-1.5", "=1+1", "-1+1", " @x", 'a"\nb'];
    const columns = row.map(() => ({ name: "+", type_oid: 25 }));
    assert.deepEqual(toCsv({ columns, rows: [row] }, "spreadsheet").split("\r\n"), [
      row.map(() => `"'+"`).join(),
      `,"",-1.5,"'=1+1","'-1+1","' @x","a""\nb"`,
      "",
    ]);
  },

  parameters() {
    for (const text of ["SELECT $12, $2", "SELECT '--', $$'$$, a=$12", "SELECT '\\', $12"])
      assert.equal(countParameters(text), 12, text);
    for (const text of ["SELECT '$1', a$1, \"$1\" -- $1", "/* $1 */ SELECT $f$ $1 $f$, E'\\' $1'"])
      assert.equal(countParameters(text), 0, text);
  },

  numbers() {
    assert.deepEqual([null, NaN, 0, 999_999, -1500].map(compact), ["–", "–", "0", "1M", "-1.5k"]);
    assert.deepEqual([1023, 1536].map(bytes), ["1023 B", "1.5 KiB"]);
    assert.deepEqual([0.25, 1500, 119_999, 9e7].map(duration), [
      "250 µs",
      "1.5 s",
      "1 min 59 s",
      "1 d 1 h",
    ]);
  },
});
