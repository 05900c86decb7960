/*
 * The moves of one slot between sets, with aborts and a lost set (docs/internals/slot-moves.md).
 *
 * The arbiters and each set are one log, because Raft is checked elsewhere. The leader of a set
 * acts on any table from its route epoch on, so it may be stale, and may go back after an election.
 * Its proposals wait in a queue, where they may be lost, or be applied long after the decision.
 *
 * With SPLIT, a tenant may be added once (ADR 292). The model then follows the slot of one of its
 * names: the parent until a table or a log has the split, and the split slot afterwards.
 *
 * The property: a set that serves the slot is its owner in the newest table, and has every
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
#define WRITES 2
#define NOBODY 9

mtype:state = { none, owned, sealed, importing, imported, gone };
mtype:step = { import, rescue, finish, take, settle, seal, unseal, leave, drop, forget };

/* All tables so far, by epoch. `since` is the slot epoch. `move` is the epoch at which the move to
 * the set `target` began, or 0. `split` is the epoch of the split, or 0. */
typedef Table { byte owner = NOBODY, since, move, target = NOBODY, lost = NOBODY, split };
Table tables[EPOCHS + 1];
byte epoch = 1;
#define NEWEST tables[epoch]

/* A bit for each move whose target has told the arbiters that it has all data. */
short reported;

/* What each set has applied. `data` counts the writes that it has. `hadParent`: it owned the parent
 * at the split, and may own it still. */
typedef Set { mtype:state is = none; byte own, move, route, data; bit split, hadParent };
Set sets[SETS];
/* A step, its move, and its epoch. For `finish`, the epoch is the data that was copied. The last
 * field: the step names the split slot, and its entry carries the split. */
chan proposals[SETS] = [2] of { mtype:step, byte, byte, bit };
byte acknowledged;

/* The planted errors. Spin must find a violation with each of them. */
#ifdef OLD_TABLE_ENDS_MOVE
#define IS_OVER (VIEW.move != ME.move)
#else
#define IS_OVER (VIEW.move != ME.move && v > ME.move)
#endif
#ifdef OLD_REPORT_ENDS_MOVE
#define IS_REPORTED (reported != 0)
#else
#define IS_REPORTED (reported >> NEWEST.move & 1)
#endif
#ifdef COPY_WITHOUT_SEAL
#define IS_FROZEN(old) (sets[old].is == sealed || sets[old].is == owned)
#else
#define IS_FROZEN(old) (sets[old].is == sealed && sets[old].move == ME.move)
#endif
#ifdef TAKE_AFTER_ABORT
#define HAS_ARRIVED true
#else
#define HAS_ARRIVED (VIEW.owner == s)
#endif
#ifdef MOVE_INTO_LOST_SET
#define IS_CANCELLED(s) false
#else
#define IS_CANCELLED(s) (NEWEST.target == s)
#endif

#ifdef SPLIT_DURING_MOVE
#define MAY_SPLIT true
#else
#define MAY_SPLIT (NEWEST.move == 0)
#endif
#ifdef PARENT_SERVES_OLD_TABLE
#define KEEPS_PARENT (ME.is == owned)
#else
#define KEEPS_PARENT false
#endif

/* The lines that models.test.ts replays against the code. */
#define SHOW_TABLE(e) printf(" %d,%d,%d,%d,%d,%d,%d", e, tables[e].owner, tables[e].since, tables[e].move, tables[e].target, tables[e].lost, tables[e].split)
#define SHOW_SET printf(" %d,%d,%d,%d,%d", ME.is, ME.own, ME.move, ME.route, ME.split)

/* The arbiters: src/core/roles/arbiter/moves.ts, sets.ts and tenants/tenants.ts. */

inline nextTable() {
  tables[epoch + 1].owner = NEWEST.owner; tables[epoch + 1].since = NEWEST.since;
  tables[epoch + 1].move = NEWEST.move; tables[epoch + 1].target = NEWEST.target;
  tables[epoch + 1].lost = NEWEST.lost; tables[epoch + 1].split = NEWEST.split;
  epoch++
}
inline endMove() { NEWEST.move = 0; NEWEST.target = NOBODY }
inline showChange() { SHOW_TABLE(epoch - 1); SHOW_TABLE(epoch); printf("\n") }

proctype arbiters() {
  byte s;
end:
  do
  :: atomic { epoch < EPOCHS && NEWEST.move == 0 ->
       select (s : 0 .. SETS - 1);
       if
       :: s != NEWEST.owner && s != NEWEST.lost ->
          nextTable(); NEWEST.move = epoch; NEWEST.target = s;
          printf("begin %d", s); showChange()
       :: else
       fi;
       s = 0 }
  :: d_step { epoch < EPOCHS && NEWEST.move != 0 ->
       nextTable(); endMove();
       printf("abort 0"); showChange() }
  :: d_step { epoch < EPOCHS && NEWEST.move != 0 && IS_REPORTED ->
       nextTable(); NEWEST.owner = NEWEST.target; NEWEST.since = epoch; endMove();
       printf("done 0"); showChange() }
#ifdef SPLIT
  :: d_step { epoch < EPOCHS && NEWEST.split == 0 && MAY_SPLIT ->
       nextTable(); NEWEST.split = epoch;
       printf("split 0"); showChange() }
#endif
  /* The operator has switched the set off. Its survivor may lack the newest write. */
  :: atomic { epoch < EPOCHS && NEWEST.lost == NOBODY ->
       select (s : 0 .. SETS - 1);
       nextTable(); NEWEST.lost = s;
       if :: IS_CANCELLED(s) -> endMove() :: else fi;
       if :: sets[s].data > 0 -> sets[s].data-- :: skip fi;
       if :: NEWEST.owner == s && sets[s].data < acknowledged -> acknowledged = sets[s].data :: else fi;
       printf("lose %d", s); showChange();
       s = 0 }
  od
}

/* A set. `v` is the epoch of the table on which its leader acts. */

#define ME sets[s]
#define VIEW tables[v]
#define IS_ALIVE(s) (NEWEST.lost != s)

inline anyTable() { select (v : ME.route .. epoch) }

/* The decisions of the leader: src/core/roles/router/moves/next-step.ts. */
inline decide() {
  if
  :: VIEW.target == s && VIEW.lost != VIEW.owner && ME.is == none -> step = import; m = VIEW.move
  :: VIEW.target == s && VIEW.lost == VIEW.owner && (ME.is == none || ME.is == gone) -> step = rescue; m = VIEW.move
  :: ME.is == sealed && IS_OVER ->
     m = ME.move;
     if :: VIEW.owner == s && VIEW.since == ME.own -> step = unseal :: else -> step = leave; e = VIEW.since fi
  :: ME.is == importing && IS_OVER -> step = drop; m = ME.move
  :: ME.is == imported && IS_OVER ->
     m = ME.move;
     if :: HAS_ARRIVED -> step = take; e = VIEW.since :: else -> step = drop fi
  :: else
  fi
}

inline become(state, slotEpoch, moveEpoch) { ME.is = state; ME.own = slotEpoch; ME.move = moveEpoch }
inline raiseRoute() { if :: e > ME.route -> ME.route = e :: else fi }

/* The state machine: `step` of src/core/roles/router/state/ownership.ts, where `finish` is `imported`. */
inline apply() {
  if
  :: step == import && ME.is == none && ME.own < m -> become(importing, m, m)
  :: step == rescue && (ME.is == none || ME.is == gone) && ME.own < m -> become(importing, m, m)
  :: step == finish && ME.is == importing && ME.move == m -> ME.data = e; become(imported, ME.move, ME.move)
  :: step == take && ME.is == imported && ME.move == m -> raiseRoute(); become(owned, e, m)
  :: step == settle && ME.is == owned && ME.own == e -> become(owned, e, 0)
  :: step == seal && ME.is == owned && ME.own < m -> become(sealed, ME.own, m)
  :: step == unseal && ME.is == sealed && ME.move == m -> become(owned, ME.own, m)
  :: step == leave && ME.is == sealed && ME.move == m -> raiseRoute(); become(gone, e, 0)
  :: step == drop && (ME.is == importing || ME.is == imported) && ME.move == m -> become(gone, m, 0)
  :: step == forget && ME.is == gone && ME.own == e -> ME.data = 0; become(none, e, 0)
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
inline clear() { v = 0; step = 0; m = 0; e = 0; isSplit = 0 }

proctype set(byte s) {
  byte v, m, e;
  bit isSplit;
  mtype:step step;
end:
  do
  /* A command that names the parent is refused once the log has the split. */
  :: d_step { IS_ALIVE(s) && (ME.is == owned || ME.hadParent) ->
       assert(NEWEST.owner == s && ME.data >= acknowledged) }
  :: d_step { IS_ALIVE(s) && ME.is == owned && ME.data < WRITES -> ME.data++; acknowledged = ME.data }

  :: atomic { IS_ALIVE(s) && nfull(proposals[s]) ->
       anyTable();
       d_step {
         decide();
         printf("decide %d", s); SHOW_SET; SHOW_TABLE(v); printf(" %d,%d,%d\n", step, m, e);
         if :: step != 0 -> proposals[s] ! step, m, e, VIEW.split != 0 :: else fi;
         clear() } }
  :: d_step { IS_ALIVE(s) && empty(proposals[s]) && ME.is == owned && ME.move != 0 -> proposals[s] ! settle, 0, ME.own, ME.split }
  :: d_step { IS_ALIVE(s) && empty(proposals[s]) && ME.is == gone -> proposals[s] ! forget, 0, ME.own, ME.split }
  :: d_step { IS_ALIVE(s) && ME.is == imported -> reported = reported | 1 << ME.move }

  /* The old set seals the slot for any move that it has seen: slot-source.ts. */
  :: atomic { IS_ALIVE(s) && nfull(proposals[s]) && ME.is == owned ->
       anyTable();
       if :: VIEW.move != 0 && VIEW.owner == s -> proposals[s] ! seal, VIEW.move, 0, VIEW.split != 0 :: else fi;
       clear() }
  /* The new set copies data that no longer changes, from the old set or its survivor: slot-arrival.ts. */
  :: d_step { IS_ALIVE(s) && nfull(proposals[s]) && ME.is == importing ->
       e = tables[ME.move].owner;
       isSplit = tables[ME.move].split != 0;
       /* An old set that knows the split omits the name from the parent. */
       m = (sets[e].split && !isSplit -> 0 : sets[e].data);
       if :: !IS_ALIVE(e) || IS_FROZEN(e) -> proposals[s] ! finish, ME.move, m, isSplit :: else fi;
       clear() }
  /* Any other entry of a leader with the new table carries the split too. */
  :: d_step { IS_ALIVE(s) && NEWEST.split != 0 && !ME.split -> inherit() }

  :: d_step { IS_ALIVE(s) && nempty(proposals[s]) ->
       proposals[s] ? step, m, e, isSplit;
       if :: isSplit && !ME.split -> inherit() :: else fi;
       printf("apply %d", s); SHOW_SET;
       if :: isSplit == ME.split -> apply() :: else fi;
       SHOW_SET; printf(" %d,%d,%d,%d\n", step, m, e, isSplit);
       clear() }
  /* The proposal is lost with its leader. */
  :: d_step { nempty(proposals[s]) -> proposals[s] ? step, m, e, isSplit; clear() }
  od
}

init {
  byte s;
  atomic {
    NEWEST.owner = 0; NEWEST.since = 1;
    sets[0].is = owned; sets[0].own = 1;
    for (s : 0 .. SETS - 1) { sets[s].route = 1; run set(s) }
    run arbiters()
  }
}
