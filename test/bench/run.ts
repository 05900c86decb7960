/* Benchmarks of individual mechanisms, for maintainers: `npm run bench -- NAME`. */

import { fileURLToPath } from 'node:url'
import { registerSettings } from '@ringset/control/config'
import { nodeFeatures } from '@ringset/features/node'
import { seconds, wholeNumber, withExample } from '@ringset/operations/cli'
import { reportFailure } from '@ringset/operations/terminal'
import { groupLimits } from '@ringset/protocol/packets'
import { Command } from 'commander'
import {
  addSuite,
  layoutOption,
  numberList,
  onlineMax,
  transportOption
} from '../../cmd/commands/testing/bench.ts'
import { useProgram } from '../../src/verify/bench/bench-cluster.ts'
import { benchConnections } from './connections/connections-bench.ts'
import { serveIfGenerator } from './connections/generator.ts'
import { benchGroupSizes } from './fan-out/group-sizes-bench.ts'
import { benchGroups } from './fan-out/groups-bench.ts'
import { benchRooms } from './fan-out/rooms-bench.ts'
import { benchRouter } from './router-bench.ts'
import { benchScaling } from './scaling/scaling-bench.ts'
import { configureWidth } from './width/width-bench.ts'

function configureConnections(command: Command): void {
  const gateways = 'processes with a gateway (default: one for 17,000 connections)'
  command
    .description('Measures many connections: silent, with messages, and after their gateways died.')
    .hook('preAction', serveIfGenerator)
    .option('--connections <count>', 'one for each user', wholeNumber(100, 1_000_000), 100_000)
    .option('--gateways <count>', gateways, wholeNumber(1, 64))
    .option('--replicas <count>', 'processes with a router', wholeNumber(1, 5), 1)
    .option('--heartbeat <seconds>', 'interval of heartbeats', seconds, 120)
    .option('--rate <count>', 'messages per second', wholeNumber(1, 1e6), 500)
    .addOption(transportOption())
    .option('--program <file>', 'ringset.js of another build, for the nodes')
  withExample(
    command,
    'npm run bench -- connections',
    'npm run bench -- connections --connections 20000'
  )
}

function configureFanOut(command: Command): void {
  const groups = addSuite(command, 'groups', benchGroups)
    .description('Measures deliveries in a large group, and direct conversations at the same time.')
    .addOption(layoutOption('single'))
    .option('--members <count>', 'members, all online', wholeNumber(1, groupLimits.members), 2_000)
    .option('--rates <list>', 'messages per second in each measurement', numberList, [10, 100, 500])
    .addOption(transportOption())
  withExample(
    groups,
    'npm run bench -- groups',
    'npm run bench -- groups --members 5000 --rates 100'
  )
  const sizes = addSuite(command, 'group-sizes', benchGroupSizes)
    .description('Compares groups of different sizes, with the same number of members online.')
    .addOption(layoutOption('three-machines'))
    .option('--members <list>', 'members in each measurement', numberList, [5_000, 100_000])
    .option('--online <count>', 'members who are online', wholeNumber(1, onlineMax), 2_000)
    .option('--passive <count>', 'further ones, who do not show it', wholeNumber(0, onlineMax), 0)
    .addOption(transportOption())
  withExample(sizes, 'npm run bench -- group-sizes', 'npm run bench -- group-sizes --online 200')
  const rooms = addSuite(command, 'rooms', benchRooms)
    .description('Measures deliveries in a large room, and direct conversations at the same time.')
    .addOption(layoutOption('single'))
    .option('--listeners <count>', 'number of listeners', wholeNumber(1, onlineMax), 10_000)
    .option('--rate <count>', 'messages per second; a room accepts 200', wholeNumber(1, 1e4), 200)
    .addOption(transportOption())
  withExample(
    rooms,
    'npm run bench -- rooms',
    'npm run bench -- rooms --listeners 2000 --transport ws'
  )
}

function configureScaling(command: Command): void {
  command
    .description('Measures throughput against the number of sets, each with the same CPU time.')
    .option('--sets <list>', 'numbers of sets', numberList, [1, 2, 4, 8])
    .option('--share <percent>', 'share of a core for each set', wholeNumber(1, 100), 15)
    .option('--warm-up <seconds>', 'time at that share before each measurement', seconds, 31)
    .option('--rounds <count>', 'measurements of each number', wholeNumber(1, 100), 3)
    .option('--record', 'save the result, from which `npm run docs` draws the chart')
  withExample(
    command,
    'npm run bench -- scaling --seconds 20',
    'npm run bench -- scaling --sets 1,8 --rounds 1'
  )
}

registerSettings(nodeFeatures)
const program = fileURLToPath(new URL('../../dist/bin/ringset.js', import.meta.url))
useProgram(program)
const command = new Command('npm run bench --')
const router = addSuite(command, 'router', benchRouter)
  .description('Measures committed appends to one group of three replicas.')
  .option('--in-flight <list>', 'numbers of unfinished appends', numberList, [1, 8, 64, 512])
withExample(router, 'npm run bench -- router', 'npm run bench -- router --in-flight 1')
configureConnections(addSuite(command, 'connections', benchConnections))
configureFanOut(command)
configureScaling(addSuite(command, 'scaling', benchScaling))
configureWidth(command.command('width'), program)
await command.parseAsync().catch(error => {
  process.exitCode = reportFailure(error, false)
})
