/*
 * The moves of slots between sets, with aborts and a lost set (docs/internals/slot-moves.md).
 *
 * The arbiters and each set are one log, because Raft is checked elsewhere. The leader of a set
 * acts on any table from its route epoch on, so it may be stale, and may go back after an election.
 * Its proposals wait in a queue, where they may be lost, or be applied long after the decision.
 *
 * With SLOTS=2, each change of the table and each step names any batch of the slots. A batch has no
 * state of its own: consecutive steps of a slot may be in different batches.
 *
 * With SPLIT, a tenant may be added once (ADR 292). The model then follows the slot of one of its
 * names: the parent until a table or a log has the split, and the split slot afterwards.
 *
 * The property: a set that serves a slot is its owner in the newest table, and has every
 * acknowledged write, except those that only the lost replicas of the owner had.
 *
 * Not modelled: the copies of other sets, the contents of rows, and that a move ends. A seal that
 * waits for the division of a split slot is a lost proposal here.
 */

#ifndef SETS
#define SETS 2
#endif
#ifndef EPOCHS
#define EPOCHS 6
#endif
#ifndef SLOTS
#define SLOTS 1
#endif
#define NOBODY 9

/* `batch` has a bit for each of its slots. Two slots need smaller bounds. */
#if SLOTS == 1
#define WRITES 2
#define QUEUE 2
#define EACH(action) action(0)
#define ALL(holds) (holds(0))
#define ANY(holds) (holds(0))
#define ANY_BATCH batch = 1
#else
#define WRITES 1
#define QUEUE 1
#define EACH(action) action(0); action(1)
#define ALL(holds) ((!IN_BATCH(0) || holds(0)) && (!IN_BATCH(1) || holds(1)))
#define ANY(holds) (IN_BATCH(0) && holds(0) || IN_BATCH(1) && holds(1))
#define ANY_BATCH if :: batch = 1 :: batch = 2 :: batch = 3 fi
#endif
#define IN_BATCH(i) (batch >> i & 1)
#define FIRST (batch == 2)

mtype:state = { none, owned, sealed, importing, imported, gone };
mtype:step = { import, rescue, finish, take, settle, seal, unseal, leave, drop, forget };

/* All tables so far, by epoch. `since` is the slot epoch. `move` is the epoch at which the move to
 * the set `target` began, or 0. `split` is the epoch of the split, or 0. */
typedef Table { byte owner[SLOTS], since[SLOTS], move[SLOTS], target[SLOTS], lost, split };
Table tables[EPOCHS + 1];
byte epoch = 1;
#define NEWEST tables[epoch]

/* For each slot, a bit for each move whose target has told the arbiters that it has all data. */
byte reported[SLOTS];

/* What each set has applied. `data` counts the writes that it has. `hadParent`: it owned the parent
 * at the split, and may own it still. */
typedef Set { mtype:state is[SLOTS]; byte own[SLOTS], move[SLOTS], data[SLOTS], route; bit split, hadParent };
Set sets[SETS];
/* A step, its batch, its move, and its epoch. For `finish`, the epoch is the data that was copied,
 * in two bits for each slot. The last field: the step names the split slot, and its entry carries
 * the split. */
chan proposals[SETS] = [QUEUE] of { mtype:step, byte, byte, byte, bit };
byte acknowledged[SLOTS];

/* The planted errors. Spin must find a violation with each of them. */
#ifdef OLD_TABLE_ENDS_MOVE
#define IS_OVER(i) (VIEW.move[i] != ME.move[i])
#else
#define IS_OVER(i) (VIEW.move[i] != ME.move[i] && v > ME.move[i])
#endif
#ifdef OLD_REPORT_ENDS_MOVE
#define IS_REPORTED(i) (reported[i] != 0)
#else
#define IS_REPORTED(i) (reported[i] >> NEWEST.move[i] & 1)
#endif
#ifdef COPY_WITHOUT_SEAL
#define IS_FROZEN(i) (sets[old].is[i] == sealed || sets[old].is[i] == owned)
#else
#define IS_FROZEN(i) (sets[old].is[i] == sealed && sets[old].move[i] == m)
#endif
#ifdef TAKE_AFTER_ABORT
#define HAS_ARRIVED(i) true
#else
#define HAS_ARRIVED(i) (VIEW.owner[i] == s)
#endif
#ifdef MOVE_INTO_LOST_SET
#define IS_CANCELLED(i) false
#else
#define IS_CANCELLED(i) (NEWEST.target[i] == s)
#endif

#ifdef SPLIT_DURING_MOVE
#define MAY_SPLIT true
#else
#define MAY_SPLIT (NEWEST.move[0] == 0)
#endif
#ifdef PARENT_SERVES_OLD_TABLE
#define KEEPS_PARENT (ME.is[0] == owned)
#else
#define KEEPS_PARENT false
#endif

#ifdef ONE_REPORT_ENDS_BATCH
#define IS_BATCH_REPORTED ANY(IS_REPORTED)
#else
#define IS_BATCH_REPORTED ALL(IS_REPORTED)
#endif
#ifdef ONE_SEAL_FREEZES_BATCH
#define IS_BATCH_FROZEN ANY(IS_FROZEN)
#else
#define IS_BATCH_FROZEN ALL(IS_FROZEN)
#endif
#ifdef FIRST_SLOT_DECIDES_BATCH
#define IS_SAME_DECISION true
#else
#define IS_SAME_DECISION (step == otherStep && m == otherMove && e == otherEpoch)
#endif

/* The lines that models.test.ts replays against the code. */
#define SHOW_ROUTE(i) printf(",%d,%d,%d,%d", tables[shown].owner[i], tables[shown].since[i], tables[shown].move[i], tables[shown].target[i])
#define SHOW_TABLE(e) shown = e; printf(" %d,%d,%d", e, tables[e].lost, tables[e].split); EACH(SHOW_ROUTE)
#define SHOW_SLOT(i) printf(",%d,%d,%d", ME.is[i], ME.own[i], ME.move[i])
#define SHOW_SET printf(" %d,%d", ME.route, ME.split); EACH(SHOW_SLOT)
hidden byte shown;

/* The arbiters: src/arbiter/moves.ts, sets.ts and tenants/tenants.ts. */

inline copyRoute(i) {
  tables[epoch + 1].owner[i] = NEWEST.owner[i]; tables[epoch + 1].since[i] = NEWEST.since[i];
  tables[epoch + 1].move[i] = NEWEST.move[i]; tables[epoch + 1].target[i] = NEWEST.target[i]
}
inline nextTable() {
  EACH(copyRoute);
  tables[epoch + 1].lost = NEWEST.lost; tables[epoch + 1].split = NEWEST.split;
  epoch++
}
inline endMove(i) { NEWEST.move[i] = 0; NEWEST.target[i] = NOBODY }
inline beginSlot(i) { if :: IN_BATCH(i) -> NEWEST.move[i] = epoch; NEWEST.target[i] = s :: else fi }
inline abortSlot(i) { if :: IN_BATCH(i) -> endMove(i) :: else fi }
inline completeSlot(i) {
  if :: IN_BATCH(i) -> NEWEST.owner[i] = NEWEST.target[i]; NEWEST.since[i] = epoch; endMove(i) :: else fi
}
/* The survivor of a lost set may lack the newest write. */
inline loseSlot(i) {
  if :: IS_CANCELLED(i) -> endMove(i) :: else fi;
  if :: sets[s].data[i] > 0 -> sets[s].data[i]-- :: skip fi;
  if :: NEWEST.owner[i] == s && sets[s].data[i] < acknowledged[i] -> acknowledged[i] = sets[s].data[i] :: else fi
}
inline showChange() { SHOW_TABLE(epoch - 1); SHOW_TABLE(epoch); printf(" %d\n", batch) }

#define MAY_BEGIN(i) (NEWEST.move[i] == 0 && NEWEST.owner[i] != s)
#define IS_MOVING(i) (NEWEST.move[i] != 0)

proctype arbiters() {
  byte s, batch;
end:
  do
  :: atomic { epoch < EPOCHS ->
       ANY_BATCH;
       if
       :: select (s : 0 .. SETS - 1);
          if
          :: d_step { ALL(MAY_BEGIN) && s != NEWEST.lost ->
               nextTable(); EACH(beginSlot);
               printf("begin %d", s); showChange() }
          :: else
          fi
       :: d_step { ALL(IS_MOVING) ->
            nextTable(); EACH(abortSlot);
            printf("abort 0"); showChange() }
       :: d_step { ALL(IS_MOVING) && IS_BATCH_REPORTED ->
            nextTable(); EACH(completeSlot);
            printf("done 0"); showChange() }
       fi;
       s = 0; batch = 0 }
#ifdef SPLIT
  :: d_step { epoch < EPOCHS && NEWEST.split == 0 && MAY_SPLIT ->
       nextTable(); NEWEST.split = epoch;
       printf("split 0"); showChange() }
#endif
  /* The operator has switched the set off. */
  :: atomic { epoch < EPOCHS && NEWEST.lost == NOBODY ->
       select (s : 0 .. SETS - 1);
       nextTable(); NEWEST.lost = s;
       EACH(loseSlot);
       d_step { printf("lose %d", s); showChange() };
       s = 0 }
  od
}

/* A set. `v` is the epoch of the table on which its leader acts. */

#define ME sets[s]
#define VIEW tables[v]
#define IS_ALIVE(s) (NEWEST.lost != s)
#define MAY_PROPOSE (IS_ALIVE(s) && nfull(proposals[s]))

inline anyTable() { select (v : ME.route .. epoch) }

/* The decisions of the leader: src/router/kernel/moves/next-step.ts. */
inline decide(i, step, m, e) {
  if
  :: VIEW.target[i] == s && VIEW.lost != VIEW.owner[i] && ME.is[i] == none -> step = import; m = VIEW.move[i]
  :: VIEW.target[i] == s && VIEW.lost == VIEW.owner[i] && (ME.is[i] == none || ME.is[i] == gone) ->
     step = rescue; m = VIEW.move[i]
  :: ME.is[i] == sealed && IS_OVER(i) ->
     m = ME.move[i];
     if :: VIEW.owner[i] == s && VIEW.since[i] == ME.own[i] -> step = unseal :: else -> step = leave; e = VIEW.since[i] fi
  :: ME.is[i] == importing && IS_OVER(i) -> step = drop; m = ME.move[i]
  :: ME.is[i] == imported && IS_OVER(i) ->
     m = ME.move[i];
     if :: HAS_ARRIVED(i) -> step = take; e = VIEW.since[i] :: else -> step = drop fi
  :: else
  fi;
  printf("decide %d", s); SHOW_SET; SHOW_TABLE(v); printf(" %d,%d,%d,%d\n", i, step, m, e)
}

inline become(i, state, slotEpoch, moveEpoch) { ME.is[i] = state; ME.own[i] = slotEpoch; ME.move[i] = moveEpoch }
inline raiseRoute() { if :: e > ME.route -> ME.route = e :: else fi }
#define HAS_REMAINS (ME.is[0] == gone || ME.is[SLOTS - 1] == gone)

/* The state machine: `step` of src/router/kernel/state/ownership.ts, where `finish` is
 * `imported`. Each slot of a batch takes the step or not by its own state. */
inline apply(i) {
  if
  :: IN_BATCH(i) && isSplit == ME.split ->
     if
     :: step == import && ME.is[i] == none && ME.own[i] < m && !HAS_REMAINS -> become(i, importing, m, m)
     :: step == rescue && (ME.is[i] == none || ME.is[i] == gone) && ME.own[i] < m -> become(i, importing, m, m)
     :: step == finish && ME.is[i] == importing && ME.move[i] == m -> ME.data[i] = e >> 2 * i & 3; become(i, imported, m, m)
     :: step == take && ME.is[i] == imported && ME.move[i] == m -> raiseRoute(); become(i, owned, e, m)
     :: step == settle && ME.is[i] == owned && ME.own[i] == e -> become(i, owned, e, 0)
     :: step == seal && ME.is[i] == owned && ME.own[i] < m -> become(i, sealed, ME.own[i], m)
     :: step == unseal && ME.is[i] == sealed && ME.move[i] == m -> become(i, owned, ME.own[i], m)
     :: step == leave && ME.is[i] == sealed && ME.move[i] == m -> raiseRoute(); become(i, gone, e, 0)
     :: step == drop && (ME.is[i] == importing || ME.is[i] == imported) && ME.move[i] == m -> become(i, gone, m, 0)
     :: step == forget && ME.is[i] == gone && ME.own[i] == e -> ME.data[i] = 0; become(i, none, e, 0)
     :: else
     fi
  :: else
  fi
}

/* `split` of ownership.ts: the split slot inherits all that its parent has. */
inline inherit() {
  printf("inherit %d", s); SHOW_SET;
  ME.split = 1; ME.hadParent = KEEPS_PARENT;
  if :: NEWEST.split > ME.route -> ME.route = NEWEST.split :: else fi;
  SHOW_SET; printf(" %d\n", NEWEST.split)
}

/* Old values of local variables would multiply the number of states. */
inline clear() {
  v = 0; step = 0; batch = 0; m = 0; e = 0; isSplit = 0; old = 0;
  otherStep = 0; otherMove = 0; otherEpoch = 0
}

/* What a set does for single slots. A command that names the parent is refused once the log has the
 * split. */
#define SERVE(i) \
  :: d_step { IS_ALIVE(s) && (ME.is[i] == owned || ME.hadParent) -> \
       assert(NEWEST.owner[i] == s && ME.data[i] >= acknowledged[i]) } \
  :: d_step { IS_ALIVE(s) && ME.is[i] == owned && ME.data[i] < WRITES -> \
       ME.data[i]++; acknowledged[i] = ME.data[i] } \
  :: d_step { IS_ALIVE(s) && ME.is[i] == imported -> reported[i] = reported[i] | 1 << ME.move[i] }

#define IS_UNSETTLED(i) (ME.is[i] == owned && ME.move[i] != 0 && ME.own[i] == e)
#define IS_GONE(i) (ME.is[i] == gone && ME.own[i] == e)
#define MAY_SEAL(i) (VIEW.move[i] == m && VIEW.owner[i] == s)
#define IS_OWNED(i) (ME.is[i] == owned)
#define IS_ARRIVING(i) (ME.is[i] == importing && ME.move[i] == m && tables[m].owner[i] == old)
/* An old set that knows the split omits the name from the parent. */
#define COPY(i) e = e | (!IN_BATCH(i) || sets[old].split && !isSplit -> 0 : sets[old].data[i]) << 2 * i

proctype set(byte s) {
  byte v, batch, m, e, old, otherMove, otherEpoch;
  bit isSplit;
  mtype:step step, otherStep;
end:
  do
  SERVE(0)
#if SLOTS == 2
  SERVE(1)
#endif

  /* Slots share a step only if the leader has decided the same for each. */
  :: atomic { MAY_PROPOSE ->
       anyTable(); ANY_BATCH;
       d_step {
         decide(FIRST, step, m, e);
         if :: batch == 3 -> decide(SLOTS - 1, otherStep, otherMove, otherEpoch) :: else fi;
         if
         :: step != 0 && (batch != 3 || IS_SAME_DECISION) -> proposals[s] ! step, batch, m, e, VIEW.split != 0
         :: else
         fi;
         clear() } }
  :: atomic { IS_ALIVE(s) && empty(proposals[s]) ->
       ANY_BATCH;
       d_step {
         e = ME.own[FIRST];
         if
         :: ALL(IS_UNSETTLED) -> proposals[s] ! settle, batch, 0, e, ME.split
         :: ALL(IS_GONE) -> proposals[s] ! forget, batch, 0, e, ME.split
         :: else
         fi;
         clear() } }

  /* The old set seals slots for any move that it has seen: slot-source.ts. */
  :: atomic { MAY_PROPOSE && (ME.is[0] == owned || ME.is[SLOTS - 1] == owned) ->
       anyTable(); ANY_BATCH;
       d_step {
         m = VIEW.move[FIRST];
         if :: m != 0 && ALL(MAY_SEAL) && ANY(IS_OWNED) -> proposals[s] ! seal, batch, m, 0, VIEW.split != 0 :: else fi;
         clear() } }
  /* The new set copies data that no longer changes, from the old set or its survivor: slot-batch.ts. */
  :: atomic { MAY_PROPOSE && (ME.is[0] == importing || ME.is[SLOTS - 1] == importing) ->
       ANY_BATCH;
       d_step {
         m = ME.move[FIRST]; old = tables[m].owner[FIRST]; isSplit = tables[m].split != 0;
         if
         :: ALL(IS_ARRIVING) && (!IS_ALIVE(old) || IS_BATCH_FROZEN) ->
            EACH(COPY); proposals[s] ! finish, batch, m, e, isSplit
         :: else
         fi;
         clear() } }
  /* Any other entry of a leader with the new table carries the split too. */
  :: d_step { IS_ALIVE(s) && NEWEST.split != 0 && !ME.split -> inherit() }

  :: d_step { IS_ALIVE(s) && nempty(proposals[s]) ->
       proposals[s] ? step, batch, m, e, isSplit;
       if :: isSplit && !ME.split -> inherit() :: else fi;
       printf("apply %d", s); SHOW_SET;
       EACH(apply);
       SHOW_SET; printf(" %d,%d,%d,%d,%d\n", batch, step, m, e, isSplit);
       clear() }
  /* The proposal is lost with its leader. */
  :: d_step { nempty(proposals[s]) -> proposals[s] ? step, batch, m, e, isSplit; clear() }
  od
}

inline found(i) {
  NEWEST.since[i] = 1; NEWEST.target[i] = NOBODY;
  for (s : 0 .. SETS - 1) { sets[s].is[i] = none }
  sets[0].is[i] = owned; sets[0].own[i] = 1
}

init {
  byte s;
  atomic {
    NEWEST.lost = NOBODY; EACH(found);
    for (s : 0 .. SETS - 1) { sets[s].route = 1; run set(s) }
    run arbiters()
  }
}
