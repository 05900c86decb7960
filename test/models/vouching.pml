/*
 * Vouching in a group of three replicas (ADR 7, src/raft/replica/vouching.ts).
 *
 * Replicas restart, lose their disks, and get an older copy of their data. Raft is reduced to what
 * it needs from vouching: any two members can elect the one with the longer log, and commit an
 * entry. A position is the length of a log.
 *
 * The property: of any two members, one has every committed entry, unless no disk has it any more.
 *
 * An older copy is detected only if the peers know a later position. The model assumes that both
 * do, and that no disk is lost afterwards. PEERS_KNOW_NOTHING drops this assumption, and shows the
 * limit that the ADR states.
 *
 * Not modelled: terms, changes of the membership, and answers that arrive late. A claim and its
 * answer are one step, in any order with those of other pairs.
 */

#ifndef ENTRIES
#define ENTRIES 2
#endif
#ifndef FAULTS
#define FAULTS 2
#endif
#ifndef RESTARTS
#define RESTARTS 1
#endif
#define FOUNDER 0

/* COPIED is the replica that may get an older copy. Only its positions can change a verdict, so an
 * exhaustive search records no others. */
#ifndef COPIED
#define COPIED 3
#endif
#ifdef REPLAY
#define IS_RECORDED(r) true
#else
#define IS_RECORDED(r) (r == COPIED)
#endif

mtype = { new, returning, member, waiting, unknown, sound, lost };

/* `known` and `founded`: the position of each peer, and its incarnation at the founding or 0. */
typedef Disk { byte position, incarnation, known[3], founded[3]; bool isMember };
/* `start` is the position at the start of the process. `vouchers` has a bit for each peer. */
typedef Memory { mtype standing; byte start, vouchers; bool startMatters };
Disk disks[3];
Memory memories[3];

/* Only at the founder: the incarnations that it has met, and those that it has met twice. */
byte met[3];
bool confirmed[3];

Disk copy, blank;
bool hasCopy;
byte committed, faults, restarts, incarnations = 3;
hidden byte k;

#define STANDING(r) memories[r].standing
#define THIRD(a, b) (3 - a - b)
#define MAY_FOUND(r) (r == FOUNDER && STANDING(r) != waiting && disks[r].position == 0)
#define LONGER(a, b) (disks[a].position > disks[b].position -> disks[a].position : disks[b].position)

/* The planted errors. Spin must find a violation with each of them. */
#ifdef ANY_INCARNATION
#define IS_STRANGER(a, b) false
#else
#define IS_STRANGER(a, b) (STANDING(a) == new && disks[b].founded[a] != disks[a].incarnation)
#endif
#ifdef ANY_POSITION
#define IS_BEHIND(a, b) false
#else
#define IS_BEHIND(a, b) (memories[a].start < disks[b].known[a])
#endif
#ifdef FOUNDING_BY_MAJORITY
#define MAY_BEGIN (confirmed[1] || confirmed[2])
#else
#ifdef FOUNDING_IN_ONE_ROUND
#define MAY_BEGIN (met[1] != 0 && met[2] != 0)
#else
#define MAY_BEGIN (confirmed[1] && confirmed[2])
#endif
#endif
#ifdef PEERS_KNOW_NOTHING
#define ARE_INFORMED(r) true
#else
#define ARE_INFORMED(r) (disks[(r + 1) % 3].known[r] > copy.position && disks[(r + 2) % 3].known[r] > copy.position)
#endif

/* Ends the line of a step, which models.test.ts replays against the code. */
inline endLine() { printf(" %e,%e,%e\n", STANDING(0), STANDING(1), STANDING(2)) }

inline assign(to, from) {
  to.position = from.position; to.incarnation = from.incarnation; to.isMember = from.isMember;
  for (k : 0 .. 2) { to.known[k] = from.known[k]; to.founded[k] = from.founded[k] }
}
inline unconfirm() { confirmed[1] = false; confirmed[2] = false }

inline boot(r) {
  if
  :: disks[r].isMember -> STANDING(r) = returning
  :: else -> STANDING(r) = (disks[r].position > 0 -> waiting : new)
  fi;
  memories[r].start = disks[r].position; memories[r].vouchers = 0; memories[r].startMatters = true;
  if :: r == FOUNDER -> met[1] = 0; met[2] = 0; unconfirm() :: else fi
}

inline takePart(r) { disks[r].isMember = true; STANDING(r) = member; memories[r].startMatters = false; memories[r].vouchers = 0 }
inline newIncarnation(r) { incarnations++; disks[r].incarnation = incarnations; disks[r].isMember = false }
inline remember(a, b, reached) { if :: IS_RECORDED(a) && disks[b].known[a] < reached -> disks[b].known[a] = reached :: else fi }

/* b judges the claim of a. */
inline judge(a, b) {
  if
  :: STANDING(b) == new || STANDING(b) == waiting -> verdict = unknown
  :: else -> verdict = (IS_STRANGER(a, b) || IS_BEHIND(a, b) -> lost : sound)
  fi;
  if :: verdict == sound && STANDING(a) != new -> remember(a, b, memories[a].start) :: else fi
}

/* The founder needs each peer to be new again after it has met all of them. */
inline meet(b) {
  if
  :: STANDING(b) != new -> met[b] = 0; unconfirm()
  :: STANDING(b) == new && met[b] == disks[b].incarnation -> confirmed[b] = true
  :: else -> met[b] = disks[b].incarnation; unconfirm()
  fi;
  if
  :: MAY_BEGIN ->
     disks[FOUNDER].founded[1] = met[1]; disks[FOUNDER].founded[2] = met[2];
     unconfirm(); takePart(FOUNDER)
  :: else
  fi
}

/* a gets the verdict of b. */
inline hear(a, b) {
  if
  :: STANDING(a) == new && verdict == sound ->
     k = THIRD(a, b);
     if :: disks[b].founded[k] != 0 -> disks[a].founded[k] = disks[b].founded[k] :: else fi;
     takePart(a)
  :: STANDING(a) != new && verdict != unknown && memories[a].startMatters && !(memories[a].vouchers >> b & 1) ->
     if
     /* The verdict is obsolete if the member has reached that position again. */
     :: verdict == lost && !(STANDING(a) == member && disks[a].position >= disks[b].known[a]) ->
        newIncarnation(a); STANDING(a) = waiting
     :: else -> memories[a].vouchers = memories[a].vouchers | 1 << b; STANDING(a) = member
     fi
  :: else
  fi
}

#define CLAIMS(a, b) (STANDING(a) == new || STANDING(a) == returning || MAY_FOUND(a) || \
  (STANDING(a) == member && memories[a].startMatters && !(memories[a].vouchers >> b & 1)))
#define MAY_COMMIT(a, b) (STANDING(a) == member && STANDING(b) == member)

inline commit(a, b) {
  committed++; disks[a].position = committed; disks[b].position = committed
}

/* What replica a does with its peer b. */
proctype pair(byte a; byte b) {
  mtype verdict;
end:
  do
  :: d_step { CLAIMS(a, b) ->
       judge(a, b);
       if :: MAY_FOUND(a) -> meet(b) :: else fi;
       hear(a, b);
       printf("claim %d %d %e", a, b, verdict); endLine(); verdict = 0 }
  /* A member reports its position. */
  :: d_step { IS_RECORDED(a) && STANDING(a) == member && STANDING(b) != new && STANDING(b) != waiting && disks[b].known[a] < disks[a].position ->
       remember(a, b, disks[a].position);
       printf("report %d %d -", a, b); endLine() }
  :: d_step { a < b && MAY_COMMIT(a, b) -> assert(LONGER(a, b) >= committed) }
  :: d_step { a < b && MAY_COMMIT(a, b) && committed < ENTRIES ->
       commit(a, b);
       printf("commit %d %d %d", a, b, committed); endLine() }
  /* The third replica is healed by an entry that a majority without it has committed. */
  :: d_step { a < b && MAY_COMMIT(a, b) && committed < ENTRIES && STANDING(THIRD(a, b)) != member ->
       commit(a, b); k = THIRD(a, b); disks[k].position = committed; takePart(k);
       printf("heal %d %d %d", a, b, committed); endLine() }
  od
}

/* No protocol can keep an entry that is on no disk any more. */
inline excuseLoss() {
  k = (LONGER(0, 1) > disks[2].position -> LONGER(0, 1) : disks[2].position);
  if :: k < committed -> committed = k :: else fi
}

/* A random path would spend all its faults before the founding. So there, they follow entries. */
#ifdef REPLAY
#define IS_DUE (restarts + faults <= committed)
#else
#define IS_DUE true
#endif

proctype machine(byte r) {
end:
  do
  :: d_step { IS_DUE && restarts < RESTARTS -> restarts++; boot(r); printf("restart %d 0 -", r); endLine() }
  :: d_step { IS_DUE && faults < FAULTS ->
       faults++; disks[r].position = 0; newIncarnation(r);
       for (k : 0 .. 2) { disks[r].known[k] = 0; disks[r].founded[k] = 0 }
       excuseLoss(); boot(r);
       printf("wipe %d 0 -", r); endLine() }
  :: d_step { r == COPIED && !hasCopy && faults < FAULTS ->
       hasCopy = true; assign(copy, disks[r]);
       printf("copy %d 0 -", r); endLine() }
  :: d_step { IS_DUE && r == COPIED && hasCopy && faults < FAULTS && ARE_INFORMED(r) ->
       faults = FAULTS; assign(disks[r], copy); assign(copy, blank);
       excuseLoss(); boot(r);
       printf("restore %d 0 -", r); endLine() }
  od
}

init {
  byte r;
  atomic {
    for (r : 0 .. 2) { disks[r].incarnation = r + 1; boot(r) }
    for (r : 0 .. 2) { run machine(r); run pair(r, (r + 1) % 3); run pair(r, (r + 2) % 3) }
  }
}
