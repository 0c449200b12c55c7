/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A model of the promotion quorum for the model checker spin. docs/dev/protocol.md explains the rules,
 * and lib/ha/protocol/core/quorum.c implements them. test_quorum.py checks this file.
 *
 * Each `inline` below is one atomic step: a condition, an arrow, and its effects. spin tries all
 * orders of all steps. Any step may be delayed forever, which covers partitions and pauses. There is
 * no clock, lease, fencing or ranking, and any server may claim an epoch at any time.
 *
 * Each epoch has one write, so a dataset is a set of epochs. Sets are bit masks.
 *
 * These are defined on the command line:
 *   NODES, EPOCHS   The size of the model. Epoch 1 has begun, on the servers 0 to SERVERS - 1.
 *   CRASHES         How often a server may lose its memory.
 *   DISKS           If 1, servers restart from the synced part of an AOF, which may be damaged, and
 *                   their gates write watermarks.
 *   REPLACEMENTS    If 1, a crash may also erase the node's epoch file.
 *   CLAIMANTS       The set of nodes that may claim, in one hexadecimal digit per epoch from 2 on.
 *   CHANGES         The set of servers that an epoch may add or remove, likewise. If it has
 *                   just one, the epoch must make that change.
 *   SWITCHES        If 1, the mode may be turned off and on.
 *   WITHOUT         A rule to remove. An assertion must then fail.
 */
mtype = {
    nothing, majority, comparison, recheck, promise, seal, open, catch_up, flush, last_word,
    epoch_file, fresh_reads, fsync, first_aof, one_server, committed, one_change,
    record, own_record, reread, promise_first, extent, no_rewrite, both_syncs, retract, honest_tail
}
#define RULE(name) (WITHOUT != name)

#define MAX(a, b)   ((a) > (b) -> (a) : (b))
#define BIT(i)      (1 << (i))
#define HAS(set, i) ((set) >> (i) & 1)
#define COUNT(set)  (HAS(set, 0) + HAS(set, 1) + HAS(set, 2) + HAS(set, 3) + HAS(set, 4))
#define MAJORITY(nodes, e) (2 * COUNT((nodes) & servers[e]) > COUNT(servers[e]))
#define EVERYONE    (BIT(NODES) - 1)
#define NOBODY      7

/* Positions are ordered like these numbers. A server without data is at 0. */
#define START(e)   (3 * (e))
#define WRITTEN(e) (3 * (e) + 1)
#define OPEN(e)    (3 * (e) + 2)
#define EPOCH(p)   ((p) / 3)
#define DATA(p)    (inherited[EPOCH(p)] | ((p) % 3 > 0) << EPOCH(p))

/* A server's memory. It replicates from `upstream`, which is NOBODY if sealed, or itself. */
byte position[NODES], upstream[NODES];
bool intact[NODES]; /* It has everything that it has ever confirmed. */

/* A node's epoch file. */
byte promised[NODES], accepted[NODES];

/* The epochs. An asynchronous one has no servers. */
byte primary[EPOCHS + 1], servers[EPOCHS + 1], parent[EPOCHS + 1], inherited[EPOCHS + 1];
byte begun, proven;

/* A claim: the position and the votes of its candidate. */
byte claimed[EPOCHS + 1], votes[EPOCHS + 1];

/* The gates. */
byte confirmers[EPOCHS + 1], copies[EPOCHS + 1], closed, acknowledged;

#if DISKS
byte aof[NODES];      /* The position that the file has on disk. Nobody can read that from it. */
bool loaded[NODES];   /* The server has that data, but does not know its position. */
bool damaged[NODES];  /* The file was found to lack some of the watermark's extent. */
byte watermark[NODES];  /* The position that its gate has last synced. */
#define OFFER(i)      (loaded[i] && !damaged[i] -> watermark[i] : position[i])
#define AWAITS_AOF(i) (IS_PRIMARY(i) -> RULE(fsync) : RULE(first_aof))
#define IS_SYNCED(i)  (aof[i] >= watermark[i] || !RULE(both_syncs) || !AWAITS_AOF(i))
#define HAS_WATERMARK(i, e) \
    ((watermark[i] == WRITTEN(e) && IS_SYNCED(i)) || (!RULE(record) && aof[i] == WRITTEN(e)))
/* A watermark may overtake its AOF if it follows one of the same epoch that did not. */
#define MAY_OVERTAKE(i) (aof[i] == watermark[i] && position[i] == aof[i] + 1)
#define HAS_OVERTAKEN(i) (watermark[i] == aof[i] + 1 && aof[i] == START(EPOCH(aof[i])))
#define IS_HELPING(i, e)  (HAS_WATERMARK(i, e) && (promised[i] == (e) || !RULE(reread)))
#define MAY_CONFIRM(i, e) ((HAS(confirmers[e], i) || primary[e] == i) && IS_HELPING(i, e))
#define HAS_PRIMARY(e)    (HAS(copies[e], primary[e]) || !RULE(own_record))
#define DATASET(i)    (loaded[i] -> DATA(aof[i]) : DATA(position[i]))
#else
#define OFFER(i)      position[i]
#define IS_HELPING(i, e)  (upstream[i] == primary[e] && accepted[i] == OPEN(e))
#define MAY_CONFIRM(i, e) (HAS(confirmers[e], i) && IS_REPLICA(i) && position[i] == WRITTEN(e))
#define HAS_PRIMARY(e)    true
#define DATASET(i)    DATA(position[i])
#endif

byte crashes = CRASHES;
hidden byte k, found;

#define IS_PRIMARY(i)  (upstream[i] == (i))
#define IS_SEALED(i)   (upstream[i] == NOBODY)
#define IS_REPLICA(i)  (!IS_SEALED(i) && !IS_PRIMARY(i))
#define IS_LINKED(i)   (IS_REPLICA(i) && IS_PRIMARY(upstream[i]))
#define IS_CLAIMED(e)  (primary[e] != NOBODY && !HAS(begun, e))
#define IS_SERVING(e)  (HAS(begun, e) && servers[e] && !HAS(closed, e))

/* ---- The guarantee ---- */

/*
 * A proven epoch begins with every acknowledged write of all earlier ones, even if that write is
 * acknowledged later. An unproven promotion may have lost some from before the epoch's parent.
 */
inline check_guarantee() {
    for (k : 2 .. EPOCHS) {
        found = acknowledged & (BIT(k) - 1) & ~inherited[k];
        assert(!HAS(proven, k) || found == 0 || (proven != begun && found >> parent[k] == 0))
    }
    skip
}

/* ---- Redis ---- */

/* Redis connects to an address, whichever epoch it finds there. */
inline catch_up_with_primary(i) {
    IS_LINKED(i) && position[i] != position[upstream[i]] ->
    position[i] = position[upstream[i]];
    intact[i] = true
#if DISKS
    loaded[i] = false
#endif
}

inline join_without_the_write(i) {
    IS_LINKED(i) && position[i] && EPOCH(position[i]) < EPOCH(position[upstream[i]]) ->
    position[i] = START(EPOCH(position[upstream[i]]))
}

/* A full sync empties the server before it loads anything. */
inline fail_full_sync(i) {
    crashes && IS_REPLICA(i) && position[i] ->
    crashes--;
    position[i] = 0;
    intact[i] = intact[i] && !RULE(flush)
}

inline restart_at(i, p) {
    crashes--;
    upstream[i] = NOBODY;
    position[i] = p;
    intact[i] = intact[i] && !RULE(catch_up)
#if DISKS
    loaded[i] = true;
    watermark[i] = (HAS_OVERTAKEN(i) && RULE(retract) -> aof[i] : watermark[i])
#endif
}

/*
 * A node without its epoch file takes no part until it has heard from a majority. With three
 * servers, those are both others. It then assumes that it has done whatever they know of.
 */
inline replace_machine(i) {
    REPLACEMENTS && crashes ->
    restart_at(i, 0);
    promised[i] = 0;
    accepted[i] = 0;
    for (k : 0 .. NODES - 1) {
        if
        :: k != i && RULE(epoch_file) ->
            promised[i] = MAX(promised[i], promised[k]);
            accepted[i] = (accepted[k] > accepted[i] -> OPEN(EPOCH(accepted[k])) : accepted[i])
        :: else
        fi
    }
    for (k : 2 .. EPOCHS) { /* Its own claims are gone. */
        claimed[k] = (primary[k] == i -> 0 : claimed[k])
    }
    skip
}

/* ---- The acceptor ---- */

/* A promise ends the node's own earlier claims. Forgetting them saves states. */
inline raise_promise(i, epoch) {
    promised[i] = MAX(promised[i], epoch);
    for (k : 2 .. EPOCHS) {
        if
        :: IS_CLAIMED(k) && primary[k] == i && k < promised[i] ->
            primary[k] = NOBODY;
            claimed[k] = 0;
            parent[k] = 0;
            servers[k] = 0;
            votes[k] = 0
        :: else
        fi
    }
    skip
}

/* The gate counts a replica only after it has recorded that it may confirm anything in the epoch. */
inline follow_and_open(i, e) {
    HAS(begun, e) && primary[e] != i && e >= promised[i] ->
    raise_promise(i, e);
    upstream[i] = primary[e];
    intact[i] = intact[i] || position[i] >= accepted[i];
    if
    :: HAS(servers[e], i) ->
        accepted[i] = (RULE(open) -> OPEN(e) : accepted[i]);
        confirmers[e] = (HAS(acknowledged | closed, e) -> 0 : confirmers[e] | BIT(i))
    :: else
    fi
}

/* Only a server that has forgotten nothing may lower what it has accepted. */
inline seal_and_close(i) {
    upstream[i] = (RULE(seal) || i < NODES - 1 -> NOBODY : upstream[i]);
    raise_promise(i, EPOCH(accepted[i]) + 1);
    accepted[i] = (intact[i] && position[i] < accepted[i] -> position[i] : accepted[i]);
    intact[i] = false
}

/* Once the primary of the candidate's epoch has agreed, the candidate has all of that epoch. */
inline promise_and_vote(i, e) {
    IS_CLAIMED(e) && promised[primary[e]] == e && !MAJORITY(votes[e], parent[e]) &&
        (accepted[i] <= claimed[e] || !RULE(comparison) ||
         (EPOCH(accepted[i]) == parent[e] && HAS(votes[e], primary[parent[e]]))) ->
    raise_promise(i, RULE(promise) * e);
    votes[e] = votes[e] | BIT(i);
    votes[e] = (MAJORITY(votes[e], parent[e]) -> EVERYONE : votes[e]) /* This saves states. */
}

/* ---- The gate ---- */

inline confirm(i, e) {
    IS_SERVING(e) && !HAS(acknowledged, e) && MAY_CONFIRM(i, e) ->
    copies[e] = copies[e] | BIT(i);
    if
    :: MAJORITY(copies[e] | BIT(primary[e]), e) && HAS_PRIMARY(e) ->
        acknowledged = acknowledged | BIT(e);
        copies[e] = 0;
        confirmers[e] = 0;
        check_guarantee()
    :: else
    fi
}

#if DISKS
/* A gate may be late, and write a watermark for an epoch that its node has ended since. */
inline write_watermark(i) {
    position[i] > watermark[i] && EPOCH(position[i]) == EPOCH(accepted[i]) &&
        (aof[i] == position[i] || MAY_OVERTAKE(i) || !AWAITS_AOF(i)) ->
    watermark[i] = position[i];
    damaged[i] = false
}

/* This needs neither the server nor its gate. */
inline close_by_watermark(i) {
    watermark[i] < accepted[i] && (promised[i] > EPOCH(accepted[i]) || !RULE(promise_first)) ->
    accepted[i] = watermark[i]
}

/*
 * The file loses its last write, or everything. A damaged server still votes. The guarantee assumes
 * that such a loss does not look as if the watermark had overtaken the file.
 */
inline damage_aof(i, p) {
    crashes && aof[i] > p ->
    aof[i] = (RULE(honest_tail) -> aof[i] : p);
    restart_at(i, 0);
    damaged[i] = p < watermark[i] && RULE(extent);
    aof[i] = (damaged[i] -> 0 : p) /* Nothing uses what is left, so forgetting it saves states. */
}
#endif

/* The gate outlives its server. It stops for good, and reports what it has released. */
inline close_gate(i, e) {
    primary[e] == i && promised[i] > e && accepted[i] == OPEN(e) && !REPLACEMENTS ->
    accepted[i] = START(e) + HAS(acknowledged, e);
    closed = (RULE(last_word) -> closed | BIT(e) : closed);
    copies[e] = 0;
    confirmers[e] = (RULE(last_word) -> 0 : confirmers[e])
}

/* The reply to a read is released if a majority is still in the epoch afterwards. */
inline read(i, e) {
    IS_SERVING(e) && IS_PRIMARY(i) && position[i] == WRITTEN(e) && proven == begun ->
    found = BIT(i);
    for (k : 0 .. NODES - 1) {
        found = found | IS_HELPING(k, e) << k
    }
    found = (HAS(acknowledged, e) && !RULE(fresh_reads) -> EVERYONE : found);
    assert(!MAJORITY(found, e) || (acknowledged & ~DATASET(i)) == 0)
}

/* ---- The candidate ---- */

inline make_claim(i, e) {
    primary[e] = i;
    claimed[e] = OFFER(i);
    parent[e] = EPOCH(claimed[e]);
    servers[e] = servers[parent[e]];
    raise_promise(i, e)
}

#define DIGIT(sets, e) ((sets) >> 4 * (EPOCHS - (e)) & 15)
#define MAY_CLAIM(i, e) \
    (HAS(DIGIT(CLAIMANTS, e), i) && primary[e] == NOBODY && e >= promised[i] && e > EPOCH(OFFER(i)) && OFFER(i))

inline claim(i, e) {
    MAY_CLAIM(i, e) && IS_SEALED(i) && COUNT(DIGIT(CHANGES, e)) != 1 -> make_claim(i, e)
}

#define JOINED(i, e) ((EPOCH(position[i]) == (e) && accepted[i] == OPEN(e)) << (i))

/* Only a primary whose epoch a majority has joined changes the servers, once, and by one. */
inline claim_with_change(i, e, changed) {
    MAY_CLAIM(i, e) && (DIGIT(CHANGES, e) & (changed)) &&
        (IS_PRIMARY(i) && promised[i] == EPOCH(position[i]) || !RULE(one_change)) ->
    found = 0;
    for (k : 0 .. NODES - 1) {
        found = found | JOINED(k, EPOCH(position[i]))
    }
    if
    :: MAJORITY(found, EPOCH(position[i])) || !RULE(committed) ->
        make_claim(i, e);
        servers[e] = servers[e] ^ (changed)
    :: else
    fi
}

inline begin_epoch(i, e) {
    inherited[e] = DATASET(i);
    begun = begun | BIT(e);
    position[i] = WRITTEN(e);
    upstream[i] = i;
    intact[i] = true;
    accepted[i] = (servers[e] -> OPEN(e) : accepted[i]);
    claimed[e] = 0;
    votes[e] = 0;
#if DISKS
    aof[i] = (loaded[i] || DATA(aof[i]) == inherited[e] -> START(e) : aof[i]);
    loaded[i] = false;
    crashes = (begun == BIT(EPOCHS + 1) - 2 -> 0 : crashes); /* No claim could use their results. */
#endif
    check_guarantee()
}

#define MAY_BEGIN(i, e) (IS_CLAIMED(e) && primary[e] == i && promised[i] == e && claimed[e])

/* A server that is the primary already may continue, once its gate has closed the old epoch. */
inline promote(i, e) {
    MAY_BEGIN(i, e) && (IS_SEALED(i) || (IS_PRIMARY(i) && HAS(closed, parent[e]))) &&
        (MAJORITY(votes[e], parent[e]) || (votes[e] && !RULE(majority))) &&
        (OFFER(i) == claimed[e] || !RULE(recheck)) ->
    proven = proven | BIT(e);
    begin_epoch(i, e)
}

/* Turning the mode off or on needs no votes, and proves nothing. */
inline switch_mode(i, e) {
    SWITCHES && MAY_BEGIN(i, e) && IS_SEALED(i) ->
    servers[e] = (servers[parent[e]] -> 0 : servers[1]);
    begin_epoch(i, e)
}

/* ---- Reductions, which let the search with disks finish ---- */

#if DISKS && NODES == 3 && EPOCHS <= 3 && !CHANGES && !REPLACEMENTS
/* A gate that can neither acknowledge its write nor release a read never will again. */
#define MAY_HELP(i, e) ((promised[i] <= (e) || !RULE(reread)) << (i))
#define REMAINING(e)   (MAY_HELP(0, e) | MAY_HELP(1, e) | MAY_HELP(2, e))
#define HELPERS(e)     (copies[e] | REMAINING(e))
#define MAY_READ(e)    (IS_PRIMARY(primary[e]) && position[primary[e]] == WRITTEN(e))
#define MAY_WRITE(e)   (!HAS(acknowledged, e) && (HAS(HELPERS(e), primary[e]) || !RULE(own_record)))
#define MAY_RELEASE(e) (IS_SERVING(e) && MAJORITY(HELPERS(e) | BIT(primary[e]), e) && (MAY_READ(e) || MAY_WRITE(e)))

/*
 * When no more epochs can begin, only the gate of an earlier one can still violate an assertion. The
 * reads of the last one are covered by check_guarantee(). Otherwise the search goes no further.
 */
#define IS_FINAL    (HAS(begun, EPOCHS) && (HAS(begun, 2) || !REMAINING(2)))
#define LACKS(l, e) ((l) > (e) && HAS(begun, l) && !HAS(inherited[l], e))
#define MAY_HARM(e) (MAY_RELEASE(e) && (MAY_READ(e) || LACKS(2, e) || LACKS(EPOCHS, e)))
#define MAY_FAIL    (!IS_FINAL || MAY_HARM(1) || MAY_HARM(EPOCHS - 1) || !RULE(fresh_reads))

/* Forgets what no gate can use. After the last crash, a lagging AOF would only prevent steps. */
inline normalize() {
    for (k : 1 .. EPOCHS) {
        if
        :: HAS(begun, k) && RULE(fresh_reads) && !MAY_RELEASE(k) ->
            closed = closed | BIT(k);
            copies[k] = 0;
            confirmers[k] = 0
        :: else -> confirmers[k] = confirmers[k] & REMAINING(k) & ~copies[k]
        fi
    }
    for (k : 0 .. NODES - 1) {
        aof[k] = (!crashes && RULE(record) && position[k] -> position[k] : aof[k])
    }
    skip
}
#define STEP(step) d_step { step; normalize() }
#else
#define MAY_FAIL   true
#define STEP(step) d_step { step }
#endif

/* ---- All steps ---- */

proctype server(byte i) provided (MAY_FAIL) {
    do
    :: STEP(catch_up_with_primary(i))
    :: STEP(join_without_the_write(i))
    :: STEP(seal_and_close(i))
    :: STEP(fail_full_sync(i))
    :: STEP(replace_machine(i))
    :: STEP(crashes -> restart_at(i, 0))
#if DISKS
    :: STEP(position[i] -> aof[i] = position[i]) /* The file is synced. */
    :: STEP(!RULE(no_rewrite) && !position[i] && !loaded[i] -> aof[i] = 0)
    :: STEP(write_watermark(i))
    :: STEP(close_by_watermark(i))
    :: STEP(damage_aof(i, START(EPOCH(aof[i]))))
    :: STEP(damage_aof(i, 0))
#else
    :: STEP(crashes -> restart_at(i, position[i]))
    :: STEP(crashes -> restart_at(i, START(EPOCH(position[i]))))
#endif
    od
}

proctype server_in_epoch(byte i, e) provided (MAY_FAIL) {
    do
    :: STEP(follow_and_open(i, e))
    :: STEP(promise_and_vote(i, e))
    :: STEP(confirm(i, e))
    :: STEP(close_gate(i, e))
    :: STEP(read(i, e))
    :: STEP(claim(i, e))
    :: STEP(promote(i, e))
    :: STEP(switch_mode(i, e))
#if CHANGES
    :: STEP(claim_with_change(i, e, BIT((i + 1) % NODES)))
    :: STEP(claim_with_change(i, e, BIT((i + 2) % NODES)))
    :: STEP(claim_with_change(i, e, BIT((i + NODES - 1) % NODES)))
    :: STEP(claim_with_change(i, e, (RULE(one_server) -> 0 : EVERYONE - BIT(i))))
#endif
    od
}

init {
    byte i, e;

    atomic {
        for (e : 2 .. EPOCHS) { primary[e] = NOBODY }
        begun = BIT(1);
        proven = begun;
        servers[1] = BIT(SERVERS) - 1;
        confirmers[1] = servers[1] - BIT(0);
        for (i : 0 .. NODES - 1) {
            position[i] = (i == 0 -> WRITTEN(1) : START(1));
            promised[i] = 1;
            accepted[i] = (i < SERVERS -> OPEN(1) : 0);
            intact[i] = true;
#if DISKS
            aof[i] = START(1);
            watermark[i] = START(1);
#endif
            run server(i);
            for (e : 1 .. EPOCHS) { run server_in_epoch(i, e) }
        }
    }
}
