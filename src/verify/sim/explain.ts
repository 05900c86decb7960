import { counted } from '@ringset/base'
import type { FaultKind, Swarm } from './swarm.ts'
import { Topology } from './topology.ts'

const faultTexts: Readonly<Record<FaultKind, string>> = {
  crash: 'a process crashes, and its peers are notified',
  powerLoss: 'a machine stops, and its peers are not notified',
  setLoss: 'all processes of a set crash at once, during a write',
  arbiterLoss: 'all arbiters crash at once, during a write',
  storm: 'the processes of a group repeatedly crash and restart at once',
  pause: 'a process stops for some time, as with SIGSTOP',
  restart: 'a process transfers its leadership, exits and restarts',
  cut: 'two processes cannot reach each other',
  cutOneWay: 'packets between two processes are lost in one direction',
  isolate: 'a process cannot reach any other',
  split: 'the network is divided into two random parts',
  reset: 'a connection ends, and its packets in transit are lost',
  slowDisk: 'a disk is slow for some time',
  slowNode: 'a process is slow for some time',
  stuckDisk: 'no write completes for some time',
  fullDisk: 'for some time, each write kills the process',
  syncError: 'the next write fails, with an undefined result on the disk',
  logDamage: "a router's log loses its tail",
  rowDamage: 'a row of a router or an arbiter becomes unreadable, although its checksum is valid',
  wipe: 'the database of a router is deleted',
  newDisk: 'all data of a machine is deleted, leaving no trace of it',
  clientReset: "a device's connection drops",
  clientMute: 'the network of a device loses all packets for some time',
  clientRestart: 'the application of a device restarts',
  wallJump: 'a wall clock is changed',
  changeMembers: 'an operator promotes, demotes, replaces or removes replicas of a group',
  handOver: 'an operator changes a leader',
  crashInstall: 'a router loses its database, and crashes again while it receives a snapshot',
  moveSlots: 'an operator moves slots to another set',
  abortMove: 'an operator aborts the move of a slot',
  herd: 'all devices lose their connections at once',
  burst: 'a device sends dozens of messages to one session at once',
  drain: 'a gateway redirects its users for some time',
  drainZone: 'an operator drains a zone, or ends its drain',
  oldDisk: 'a process restarts with an earlier copy of its data',
  slowLink: 'packets between two processes take much longer',
  slowReader: 'a device reads packets slowly',
  narrowLink: 'all links of a process have little bandwidth',
  starve: 'one process, or all of them, get a tenth of a core',
  lateRepeat: 'a device retries messages that were acknowledged long ago',
  takeTurns: 'successive leaders of a group are disconnected together with a minority',
  changeSets: 'an operator adds the spare set, moves slots to it and back, and removes it',
  addReplica: 'an operator adds a router replica, promotes it, and removes another one',
  changeTenants: 'an operator adds a tenant, moves it to other sets, or removes it',
  changeUsers: 'an operator kicks, bans or unbans a user'
}

const features = [
  'tenants',
  'rooms',
  'journal',
  'groups',
  'amendments',
  'retention',
  'handlers'
] as const

/** Returns a trace's header, which describes the seed's world and how to read the trace. */
export function traceHeader(seed: number, swarm: Swarm, faultMs: number): string[] {
  const { sets, routers, arbiters, users, backends, faults } = swarm
  const ms = (value: number): string => `${Number(value.toPrecision(2))} ms`
  const nodes = new Topology(swarm).nodes.map(({ id, roles }) => {
    return `  ${id.padEnd(8)} ${[...new Set(roles.map(({ role }) => role))].join(', ')}`
  })
  const used = features.filter(name => swarm[name])
  return [
    `The world of seed ${seed} has ${counted(sets, 'set')} of ${counted(routers, 'router')}, and ${counted(arbiters, 'arbiter')}, in these processes:`,
    ...nodes,
    `It has ${counted(users, 'user')} and ${counted(backends, 'back end')}. Each device sends about every ${ms(swarm.sendEveryMs)}. Also in use: ${used.join(', ') || 'nothing'}.`,
    `On average, a packet between processes takes ${ms(swarm.latencyMeanMs)}, and a write to a disk ${ms(swarm.diskMeanMs)}.`,
    `These faults happen during the first ${faultMs / 1_000} virtual seconds. Then the cluster must recover:`,
    ...faults.map(({ kind, everyMs }) => {
      return `  ${kind.padEnd(14)} about every ${(everyMs / 1_000).toFixed(1)} s: ${faultTexts[kind]}`
    }),
    `All parameters, which --world can replace: ${JSON.stringify({ ...swarm, faults: undefined })}`,
    '',
    'Each line has the virtual time in seconds, a source, and an event:',
    '  nemesis  KIND (fault N)    a fault begins. --faults N repeats the run with only this one',
    '  PROCESS  ** TEXT           what the simulation does to a process, or sees it do',
    '  PROCESS  EVENT {FACTS}     a line that a real node would write to its log',
    '  UID/DEVICE STATE [CODE]    the connection of a device changes, because of this error',
    'Messages have no lines here. They are numbered from 1, and --message NUMBER shows one of them.',
    ''
  ]
}

/** Describes a process event in a sentence. `detail` is the number included in the run's hash. */
export function noteText(what: string, detail: number): string {
  const texts: Readonly<Record<string, string | undefined>> = {
    start: detail === 1 ? 'starts' : `starts again (run ${detail})`,
    table: `has the routing table of epoch ${detail}`,
    pause: 'is paused',
    resume: `continues, with ${counted(detail, 'waiting event')}`,
    leave: 'begins to shut down',
    killed: 'is killed',
    powerLoss: 'loses its power',
    wipe: 'loses its database',
    logDamage: 'loses the end of its log',
    oldDisk: 'gets an earlier copy of its data',
    newDisk: 'gets an empty disk'
  }
  return texts[what] ?? what
}
