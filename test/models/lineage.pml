/*
 * Going back in time (docs/internals/lineage.md): one set, the arbiters, and a second set that is
 * only a witness, and is added and removed.
 *
 * Any subset of the replicas of a group can get any log that the group has ever had: an earlier
 * one, the newest one, or that of an abandoned history. Raft is reduced to its effect: a majority
 * elects the replica with the longer log, and commits an entry. Each entry is one bit, and a log is
 * the set of its entries. So two logs have diverged if neither is a subset of the other.
 *
 * The properties:
 * 1. A replica that meets a fork with a change commits nothing, and no change is discarded. A set
 *    does not acknowledge once a witness has shown it a message that it lacks.
 * 2. A set with the newest data does not stay fenced, if nothing was written in another history.
 * 3. The faults may stop in any state. `ringset recover`, with any choice, then leads to a cluster
 *    that serves, and a replica with an abandoned history does not stop it again.
 * 4. Without a rollback, no group stops, also not after a restore.
 * 5. With COPIES, the second set has a copy of the messages. A recovery keeps the chosen history,
 *    and never merges it with another one. When the set serves, it has all that the copy has.
 * 6. A branch without changes by users or operators stops no majority, and its marks at the
 *    arbiters fence no set.
 *
 * The macros under `#ifdef` are planted errors.
 *
 * Not modelled: uncommitted entries, vouching (which only prevents some forks), slots,
 * devices, and a refounding that does not know of an earlier one. The simulation has these.
 */

#ifndef ROUTERS
#define ROUTERS 3
#endif
#ifndef ARBITERS
#define ARBITERS 1
#endif
/* The bounds of the entries of both groups, of the rollbacks, and of the operator's commands. */
#ifndef ENTRIES
#define ENTRIES 4
#endif
#ifndef ROLLBACKS
#define ROLLBACKS 2
#endif
#ifndef COMMANDS
#define COMMANDS 1
#endif

/* A group is named by its first replica. */
#define SET 0
#define ARB 3
#define SIZE(g) (g == SET -> ROUTERS : ARBITERS)
#define BIT(n) (1 << (n))
#define HAS(a, b) (((b) & ~(a)) == 0)
#define DIVERGED(a, b) (!HAS(logs[a], logs[b]) && !HAS(logs[b], logs[a]))
/* A later refounding has a higher bit, as it has a higher index. */
#define FOUNDING(log) ((log) & refoundings)
#define IS_FENCED(log) (((log) & fences) > ((log) & (lifts | refoundings)))
#define IS_TRIAL(log) (((log) & restores) > ((log) & takeovers))
#define CHANGES (messages | decisions | refoundings | restores | takeovers)
#define OWN_CHANGES(p, q) (logs[p] & ~logs[q] & CHANGES)
#if defined(IDLE_BRANCH_HALTS)
#define IS_IDLE(p, q) false
#elif defined(CHANGES_YIELD)
#define IS_IDLE(p, q) true
#else
#define IS_IDLE(p, q) (OWN_CHANGES(p, q) == 0)
#endif
/* A diverged peer has a change, or two diverged peers leave no majority. */
#define IS_HALTED(p) ((rivals[p] & ~idle[p]) != 0 || (rivals[p] & (rivals[p] - 1)) != 0)

/* The disks. `rivals` has a bit for each diverged peer, and `idle` for those without changes. */
int logs[6];
byte rivals[6], idle[6];

/* For each entry, the log that it ends, and the log of the set that it records as a mark. */
int logOf[24], markOf[24];
byte count;
/* The entries by their kinds. `doubts` are the fences whose proofs had no lost message. */
int ofSet, messages, decisions, fences, doubts, lifts, refoundings, restores, takeovers;

/* The second set, and its marks as the last entry of each. */
bool hasOther;
int otherMarks;
/* The messages in its copy, and for each refounding those that it has taken from the copy. */
int copy, extensionOf[24];

/* The memory of the set's leader. `answered` has a bit for each witness without a lacking mark. */
bool needsElection, hasAssigned;
byte answered;
#define IS_CHECKED (answered == (hasOther -> 3 : 1))

/* Only for the properties and the bounds. */
byte hasMet[6], rollbacks, commands;
int confirmed;
bool wroteAfterRollback;

/* Temporary values, which are 0 between two actions. `a` and `b` are a majority of the set. */
byte a, b, x, y, i, j, subset;
int lacking, known;
bool ok;

inline clear() {
  d_step { a = 0; b = 0; x = 0; y = 0; i = 0; j = 0; subset = 0; lacking = 0; known = 0; ok = 0 }
}

inline anyReplica(g, r) {
  if
  :: r = g
  :: SIZE(g) == 3 -> r = g + 1
  :: SIZE(g) == 3 -> r = g + 2
  fi
}

inline anyMajority(g, p, q) {
  anyReplica(g, p);
  q = g + (p - g + 1) % SIZE(g)
}

/* Any log that a group of this cluster has had. */
inline anyLog(g, log) {
  i = 0;
  do
  :: i + 1 < count -> i++
  :: break
  od;
  ok = ((ofSet & BIT(i)) != 0) == (g == SET) && HAS(logOf[i], restores & (g == SET -> ofSet : ~ofSet));
  log = logOf[i]
}

#define SET_BIT(bits, n, value) bits = (value -> bits | BIT(n) : bits & ~BIT(n))
#define SET_BOTH(bits, p, q, value) SET_BIT(bits[p], q, value); SET_BIT(bits[q], p, value)

/* Two replicas exchange a message (`LineageGuard`). `ok`: they can work together. */
inline meet(p, q) {
  skip;
  d_step {
    ok = DIVERGED(p, q) && FOUNDING(logs[p]) == FOUNDING(logs[q]);
    SET_BIT(hasMet[p], q, ok && OWN_CHANGES(q, p));
    SET_BIT(hasMet[q], p, ok && OWN_CHANGES(p, q));
#if defined(TERMS_ONLY)
    ok = false;
#elif defined(ABANDONED_REPLICA_HALTS)
    ok = DIVERGED(p, q);
#elif defined(PERMANENT_HALT)
    ok = ok || (rivals[p] & BIT(q)) || (rivals[q] & BIT(p));
#elif defined(ANY_DIFFERENCE_HALTS)
    ok = logs[p] != logs[q] && FOUNDING(logs[p]) == FOUNDING(logs[q]);
#endif
    SET_BOTH(rivals, p, q, ok);
    SET_BIT(idle[p], q, ok && DIVERGED(p, q) && IS_IDLE(q, p));
    SET_BIT(idle[q], p, ok && DIVERGED(p, q) && IS_IDLE(p, q));
    if
    :: !ok && FOUNDING(logs[p]) < FOUNDING(logs[q]) -> rivals[p] = 0; hasMet[p] = 0
    :: !ok && FOUNDING(logs[q]) < FOUNDING(logs[p]) -> rivals[q] = 0; hasMet[q] = 0
    :: else
    fi;
    ok = !ok && !IS_HALTED(p) && !IS_HALTED(q)
  }
}

/* The replica with the better log leads, and the other one gets that log. */
inline replicate(p, q) {
  meet(p, q);
  d_step {
    if
    :: ok ->
      assert(hasMet[p] == 0 && hasMet[q] == 0);
      if
      :: FOUNDING(logs[p]) > FOUNDING(logs[q]) || HAS(logs[p], logs[q]) -> logs[q] = logs[p]
      :: else -> logs[p] = logs[q]
      fi
    :: else
    fi
  }
}

/* The third replica yields to the leader of the majority `p` and `q`, if its branch is idle. */
inline yieldThird(g, p, q) {
  skip;
  d_step {
    i = (SIZE(g) == 3 -> 3 * g + 3 - p - q : p);
    if
    :: ok && IS_HALTED(i) && FOUNDING(logs[i]) == FOUNDING(logs[p]) && DIVERGED(i, p) && IS_IDLE(i, p) ->
      assert(OWN_CHANGES(i, p) == 0);
      logs[i] = logs[p];
      for (i : g .. g + 2) { rivals[i] = 0; idle[i] = 0; hasMet[i] = 0 }
      skip
    :: else
    fi
  }
}

inline commit(p, q) {
  logs[p] = logs[p] | BIT(count);
  logs[q] = logs[p];
  logOf[count] = logs[p];
  ofSet = (p < ARB -> ofSet | BIT(count) : ofSet);
  count++
}

inline commitAs(kind, p, q) {
  kind = kind | BIT(count);
  commit(p, q)
}

/* A majority of the set works. After a start, its new leader begins a branch. */
inline leadSet() {
  replicate(a, b);
  yieldThird(SET, a, b);
  d_step {
    if
    :: ok && needsElection -> commit(a, b); needsElection = false
    :: else
    fi
  }
}

#if defined(ABANDONED_MARK_FENCES)
#define COUNTS(mark) HAS(mark, restores & ofSet)
#elif defined(MARK_OF_ORIGINAL_FENCES)
#define COUNTS(mark) (FOUNDING(mark) >= FOUNDING(logs[a]))
#else
#define COUNTS(mark) (FOUNDING(mark) >= FOUNDING(logs[a]) && HAS(mark, restores & ofSet))
#endif

/* `known`: the entries that the marks of a witness prove. The witness 1 is the arbiter `x`. */
inline readMarks(witness) {
  known = 0;
  for (i : 0 .. count - 1) {
    lacking = (witness == 1 -> ((logs[x] & BIT(i)) -> markOf[i] : 0) : ((otherMarks & BIT(i)) -> logOf[i] : 0));
    known = (COUNTS(lacking) -> known | lacking : known)
  }
  lacking = known & ~logs[a]
}

/* The mark for the arbiters names the last of these entries. */
#ifdef IDLE_MARK_FENCES
#define MARKED ofSet
#else
#define MARKED CHANGES
#endif
#if defined(MARK_BEFORE_ANSWER)
#define MAY_MARK true
#elif defined(MARK_WHILE_IDLE)
#define MAY_MARK (lacking == 0)
#else
#define MAY_MARK (lacking == 0 && (IS_CHECKED || hasAssigned))
#endif
#if defined(PERMANENT_FENCE)
#define MAY_LIFT false
#elif defined(LIFT_ANY_FENCE)
#define MAY_LIFT true
#else
#define MAY_LIFT !IS_FENCED(logs[a] & ~doubts)
#endif

/* The leader of the set asks a witness, and gives it a mark (`Fence`). */
inline ask(witness, givesMark) {
  skip;
  d_step {
    readMarks(witness);
    assert(witness != 1 || lacking == 0 || (lacking & CHANGES));
    answered = (lacking == 0 -> answered | witness : answered & ~witness);
    confirmed = (IS_CHECKED -> confirmed | logs[a] : confirmed);
    if
    :: givesMark && MAY_MARK && !IS_FENCED(logs[a]) && !HAS(known, logs[a]) ->
      if
      :: witness == 1 ->
        for (i : 0 .. count - 1) { markOf[count] = ((logs[a] & MARKED & BIT(i)) -> logOf[i] : markOf[count]) }
        commit(x, y)
      :: else ->
        for (i : 0 .. count - 1) { otherMarks = (logOf[i] == logs[a] -> otherMarks | BIT(i) : otherMarks) }
      fi
    :: else
    fi;
    if
#ifndef NO_FENCE
    :: lacking != 0 && !IS_FENCED(((lacking & messages) -> logs[a] & ~doubts : logs[a])) ->
      doubts = ((lacking & messages) || hasAssigned -> doubts : doubts | BIT(count));
      markOf[count] = lacking;
      commitAs(fences, a, b)
#endif
    :: IS_CHECKED && IS_FENCED(logs[a]) && MAY_LIFT -> commitAs(lifts, a, b)
    :: else
    fi;
    /* Property 1, for this answer and for those that the log has had since its last refounding. */
    for (i : 0 .. count - 1) {
      lacking = ((logs[a] & fences & BIT(i)) > FOUNDING(logs[a]) -> lacking | markOf[i] : lacking)
    }
    assert((lacking & messages) == 0 || IS_FENCED(logs[a]))
  }
}

inline restartSet() {
  needsElection = true;
  hasAssigned = false;
  answered = 0
}

/* `known`: the messages that the replica `p` serves. */
inline readTimeline(p) {
  known = logs[p] & messages;
  for (i : 0 .. count - 1) { known = ((logs[p] & BIT(i)) -> known | extensionOf[i] : known) }
  skip
}

/* The channel to the second set. The routing table stops a history without the last refounding. */
#define IS_CURRENT (FOUNDING(logs[a]) >= (refoundings & ofSet & ~logs[a]))
inline feedCopy() {
  skip;
#ifdef COPIES
  d_step {
    readMarks(2);
    ok = (answered & 2) && HAS(known, logs[a]) && !IS_FENCED(logs[a]) && IS_CURRENT;
    readTimeline(a);
    copy = (ok -> copy | known : copy)
  }
#endif
}

/* The copy extends the chosen history of `p`, or is dropped if they conflict (`SessionRepair`). */
inline repairCopy(p) {
  readTimeline(p);
  if
  :: HAS(copy, known) -> extensionOf[count] = copy & ~known
  :: !HAS(copy, known) && !HAS(known, copy) ->
#if defined(MERGE)
    extensionOf[count] = copy & ~known
#elif defined(CONFLICT_KEPT)
    skip
#else
    copy = 0
#endif
  :: else
  fi;
  assert(extensionOf[count] == 0 || (known | extensionOf[count]) == copy)
}

/* `ringset recover`: the replica `p` refounds its group. */
inline refound(p, q) {
  skip;
  d_step {
    if
    :: p < ARB -> repairCopy(p)
    :: else
    fi;
    commitAs(refoundings, p, q);
    rivals[p] = 0; rivals[q] = 0; hasMet[p] = 0; hasMet[q] = 0;
    answered = 0
  }
}

/* Property 6: `r` has no change that the other two lack, and they agree. */
#define OUTVOTED(r, p, q) (logs[p] == logs[q] && OWN_CHANGES(r, p) == 0)

/* All replicas of a group reach each other. `ok`: the group has a leader. */
inline settleGroup(g, p, q) {
  for (j : 0 .. 2) { p = g + j % SIZE(g); q = g + (j + 1) % SIZE(g); meet(p, q) }
  for (j : 0 .. 2) { p = g + j % SIZE(g); q = g + (j + 1) % SIZE(g); replicate(p, q) }
  for (j : 0 .. 2) { p = g + j % SIZE(g); q = g + (j + 1) % SIZE(g); meet(p, q) }
  for (j : 0 .. 2) { p = g + j % SIZE(g); q = g + (j + 1) % SIZE(g); replicate(p, q); yieldThird(g, p, q) }
  ok = rivals[g] + rivals[g + 1] + rivals[g + 2] == 0;
  assert(ok || !(OUTVOTED(g, g + 1, g + 2) || OUTVOTED(g + 1, g, g + 2) || OUTVOTED(g + 2, g, g + 1)))
}

/* All processes reach each other. `ok`: the set serves, and the arbiters have a leader. */
inline settle() {
  settleGroup(ARB, x, y);
  if
  :: ok -> settleGroup(SET, a, b)
  :: else
  fi;
  if
  :: ok ->
    answered = 0;
    for (j : 1 .. 1 + hasOther) { ask(j, false) }
    ok = !IS_FENCED(logs[a])
  :: else
  fi
}

#define AGREE(g) (!DIVERGED(g, g + 1) && !DIVERGED(g, g + 2) && !DIVERGED(g + 1, g + 2))

/* Properties 2 to 5. */
inline endFaults() {
  settle();
  assert(ok || rollbacks > 0);
  if
  :: !ok && AGREE(SET) && AGREE(ARB) && !wroteAfterRollback ->
    /* The newest data has each message, each resumption, and what all witnesses have confirmed. */
    assert(rivals[ARB] + rivals[SET] + rivals[SET + 1] == 0);
    d_step {
      ok = !HAS(logs[a], messages);
      for (j : 1 .. 2) { readMarks(j); ok = ok || (lacking & (confirmed | refoundings)) }
      assert(ok)
    }
  :: else
  fi;
  settleGroup(ARB, x, y);
  if
  :: !ok -> anyMajority(ARB, x, y); refound(x, y)
  :: else
  fi;
  settle();
  if
  :: !ok ->
    anyMajority(SET, a, b);
    refound(a, b)
    /* The third replica still has its history, which may be abandoned now. */
  :: else
  fi;
  settle();
  assert(ok);
  d_step { readTimeline(a); assert(HAS(known, copy)) }
}

inline rollBack(g) {
  anyLog(g, known);
  subset = 1;
  do
  :: subset + 1 < BIT(SIZE(g)) -> subset++
  :: break
  od;
  skip;
  d_step {
    for (j : g .. g + 2) {
      if
      :: ok && (subset & BIT(j - g)) -> logs[j] = known; rivals[j] = 0; hasMet[j] = 0
      :: else
      fi
    }
    rollbacks = rollbacks + ok;
    if
    :: ok && g == SET -> restartSet()
    :: ok && g == ARB -> answered = answered & 2
    :: else
    fi
  }
}

/* All replicas of a group get this log, with an entry that begins a new cluster. */
inline restoreGroup(g, log) {
  logs[g] = log;
  commitAs(restores, g, g);
  for (j : g .. g + SIZE(g) - 1) { logs[j] = logs[g]; rivals[j] = 0; hasMet[j] = 0 }
  skip
}

#define HAS_ROOM (count < 2 + ENTRIES)
#define MAY_COMMAND (HAS_ROOM && commands < COMMANDS)

active proctype cluster() {
  d_step {
    restoreGroup(SET, 0);
    restoreGroup(ARB, 0);
    restores = 0;
    j = 0
  }
  do
  :: atomic {
    if
    /* An election, and what its leader does next. */
    :: HAS_ROOM ->
      anyMajority(SET, a, b);
      leadSet();
      if
      :: ok && !IS_FENCED(logs[a]) ->
        commitAs(messages, a, b);
        hasAssigned = true;
        wroteAfterRollback = rollbacks > 0
      :: ok && hasOther -> ask(2, true); feedCopy()
      :: ok ->
        anyMajority(ARB, x, y);
        replicate(x, y);
        if
        :: ok -> ask(1, true)
        :: else
        fi
      :: true
      fi
    :: HAS_ROOM ->
      anyMajority(ARB, x, y);
      replicate(x, y);
      if
      :: ok && ARBITERS > 1 -> commitAs(decisions, x, y)
      /* `set add` and `set remove`. A new set knows nothing. */
      :: ok && MAY_COMMAND -> commands++; hasOther = !hasOther; otherMarks = 0; copy = 0; answered = answered & 1
      /* `takeover` */
      :: ok && IS_TRIAL(logs[x]) -> commitAs(takeovers, x, y)
      /* `recover` while the faults go on. A retired set does the same under another set's name. */
      :: ok && MAY_COMMAND && rollbacks > 0 -> commands++; anyMajority(SET, a, b); refound(a, b)
      /* `recover`, for arbiters without a majority */
      :: MAY_COMMAND -> commands++; refound(x, y)
      /* `restore`. The set's snapshot may be older than the marks in that of the arbiters. */
      :: ok && MAY_COMMAND ->
        anyLog(SET, known);
        if
        :: ok && !IS_FENCED(known) ->
          d_step {
            commands++;
            restoreGroup(SET, known);
            restoreGroup(ARB, logs[x]);
            messages = messages & known;
            copy = 0;
            restartSet()
          }
        :: else
        fi
      :: true
      fi
    :: rollbacks < ROLLBACKS -> rollBack(SET)
    :: rollbacks < ROLLBACKS -> rollBack(ARB)
#ifdef HALT_IN_MEMORY
    :: anyReplica(SET, a); rivals[a] = 0
#endif
    :: endFaults(); break
    fi;
    clear()
  }
  od
}
