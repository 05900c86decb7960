import { freePorts } from '@ringset/operations/launch'
import { p2pSession } from '@ringset/protocol'
import { expect, onTestFinished } from 'vitest'
import type { Life } from './life.ts'
import { balance, type Layout, listen, type Stage, shortPrefix } from './stage.ts'

/** All kinds of clients run a scenario at the same time, each with its own user. */
export interface Play {
  readonly stage: Stage
  /** Runs a step for every `Life`. */
  each<T>(step: (life: Life, index: number) => Promise<T>): Promise<T[]>
}

export interface Scenario {
  /** Its name in the table of outcomes in docs/guarantees.md. */
  readonly name: string
  readonly layout: Layout
  /** The uid prefix. */
  readonly prefix?: string
  /** Set if the scenario is slow, or covers the same mechanism as another. */
  readonly isForLongRuns?: boolean
  /** Afterwards each client exchanges further messages, and is checked. */
  run(play: Play): Promise<void>
}

const begin = ({ each }: Play, count = 2) =>
  each(async life => {
    await life.begin()
    await life.exchange(count)
  })

/** All clients send and receive until the event has ended. */
async function during({ each }: Play, event: Promise<unknown>): Promise<void> {
  let isOver = false
  const ending = event.finally(() => {
    isOver = true
  })
  const traffic = async (): Promise<void> => {
    while (!isOver) await each(life => life.exchange())
  }
  await Promise.all([ending, traffic()])
}

/**
 * The devices are offline while the cluster changes and receives more messages. Clients that only
 * send have nothing on their disks, so they keep running.
 */
async function whileAway({ each }: Play, count: number, change: () => Promise<unknown>) {
  await each(life => life.checkStored())
  const copies = await each(async life => life.adapter.position !== 'none' && (await life.leave()))
  await change()
  await each(life => life.write(count))
  await each(async (life, i) => copies[i] && (await life.resume(copies[i])))
}

/**
 * Scenarios with the same layout share a cluster. A restore changes all later conversations, so it
 * is last.
 */
export const scenarios: readonly Scenario[] = [
  {
    name: 'the server with the leader crashes',
    layout: 'three servers',
    async run(play) {
      const { cluster } = play.stage
      await begin(play)
      // The load balancer for HTTP prefers `m1`, so it is killed in any case.
      for (const node of new Set([await cluster.leader('s1'), 'm1'])) {
        await during(
          play,
          cluster.cluster.killNode(node).then(() => cluster.startAll())
        )
      }
    }
  },
  {
    name: 'the slot of the user moves',
    layout: 'three servers',
    async run(play) {
      const { stage, each } = play
      await begin(play)
      const slots = await each(async ({ cast }) => (await stage.backend.route(cast.uid)).slot)
      await during(play, stage.command('set', 'slot', 'move', [...new Set(slots)].join(','), 's2'))
    }
  },
  {
    name: 'a zone is drained',
    layout: 'three zones',
    isForLongRuns: true,
    async run(play) {
      const { stage } = play
      await begin(play)
      // Each client is in one of the first two zones, or else must leave the third.
      await during(play, stage.command('node', 'zone', 'drain', 'm1'))
      await expect(stage.command('node', 'zone', 'drain', 'm2')).rejects.toThrow('ZONE_NEEDED')
      await during(play, stage.command('node', 'zone', 'drain', 'm2', '--force'))
      for (const zone of ['m1', 'm2'])
        await during(play, stage.command('node', 'zone', 'undrain', zone))
      await during(play, stage.command('node', 'zone', 'drain', 'm3'))
    }
  },
  {
    name: 'a set is lost and recovered',
    layout: 'three servers',
    isForLongRuns: true,
    async run(play) {
      const { stage } = play
      await begin(play)
      await whileAway(play, 2, async () => {
        await Promise.all(['m2', 'm3'].map(node => stage.destroy(node)))
        const leader = async () => (await stage.cluster.status()).sets[0]!.router.leader
        await expect.poll(leader).toBeNull()
        await stage.command('recover', '--yes')
      })
    }
  },
  {
    name: 'one set starts from a snapshot of its disks, and is recovered',
    layout: 'a server for each set',
    async run(play) {
      const { stage, each } = play
      await begin(play)
      await each(life => life.checkStored())
      const snapshot = await stage.snapshot()
      // The peers in the other set write, so their conversations have a copy there.
      await each(life => life.write(5, [1]))
      await each(life => life.awaitWritten())
      await whileAway(play, 2, async () => {
        await stage.rollBack(['m2'], snapshot)
        const state = async () => (await stage.cluster.status()).sets[0]!.state
        await expect.poll(state).toBe('fenced')
        await stage.command('recover', '--yes')
      })
      await each(life => life.checkWritten())
    }
  },
  {
    name: 'all servers shut down gracefully, and start again',
    layout: 'one server',
    async run(play) {
      await begin(play)
      await during(play, play.stage.restart())
    }
  },
  {
    name: 'some addresses refuse connections, or never answer',
    layout: 'one server',
    isForLongRuns: true,
    async run({ stage, each }) {
      const [refusing] = await freePorts(1)
      const silent = await listen(() => {})
      const useless = [refusing, silent.port].map(port => `127.0.0.1:${port}`)
      const { httpPort, mqttPort } = stage.setupOf('any')
      const balancers = await Promise.all(
        [httpPort, mqttPort].map(port => balance([port], { refusals: 4 }))
      )
      onTestFinished(() => [silent, ...balancers].forEach(server => void server.close()))
      await each(life =>
        life.begin(setup => ({
          ...setup,
          gateways: [...useless.map(address => `tcp://${address}`), ...setup.gateways],
          webGateways: [...useless.map(address => `ws://${address}`), ...setup.webGateways],
          peers: [...useless, ...setup.peers],
          httpPort: balancers[0]!.port,
          mqttPort: balancers[1]!.port
        }))
      )
    }
  },
  {
    name: 'retention deletes messages while the client is off',
    layout: 'one server',
    prefix: shortPrefix,
    async run(play) {
      const { stage, each } = play
      await begin(play, 1)
      await whileAway(play, 1, () =>
        each(async life => {
          const { uid, peers } = life.cast
          if ((await life.write(20)).length === 0) return
          for (const peer of peers) {
            const read = () => stage.backend.history(uid, p2pSession(uid, peer), 1, 1)
            await expect.poll(async () => (await read()).first).toBeGreaterThan(10)
          }
        })
      )
    }
  },
  {
    name: 'the client starts from an older copy of its state',
    layout: 'one server',
    async run(play) {
      const { each } = play
      await begin(play)
      await each(async life => {
        const older = await life.copy()
        await life.resume(await life.leave())
        await life.send('the same text')
        for (let i = 0; i < 3; i++) await life.exchange()
        await life.leave()
        await life.resume(older)
        await life.send('the same text')
      })
    }
  },
  {
    name: 'a copy of the client runs beside it',
    layout: 'one server',
    async run(play) {
      await begin(play)
      await play.each(async life => {
        const original = life.current
        const copy = await life.copy()
        await life.send('the same text')
        await life.resume(copy)
        await life.send('the same text')
        await life.write(3)
        await original.client.stop()
      })
    }
  },
  {
    name: 'all servers start from a snapshot of their disks',
    layout: 'one server',
    isForLongRuns: true,
    async run(play) {
      const { stage } = play
      await begin(play)
      const snapshot = await stage.snapshot()
      await play.each(life => life.exchange(5))
      // The new history uses all msgids and log indexes that the clients have seen.
      await whileAway(play, 1, async () => {
        await stage.startFrom(snapshot)
        for (let i = 0; i < 15; i++) await play.each(life => life.write(1))
      })
    }
  },
  {
    name: 'the cluster is created again',
    layout: 'one server',
    isForLongRuns: true,
    async run(play) {
      await begin(play, 5)
      await whileAway(play, 2, () => play.stage.startFrom(undefined))
    }
  },
  {
    name: 'the original takes the place of a restored cluster again',
    layout: 'one server',
    isForLongRuns: true,
    async run(play) {
      const { stage } = play
      await begin(play)
      const backup = await stage.backUp()
      let original = ''
      await whileAway(play, 2, async () => {
        original = await stage.restore(backup)
      })
      await play.each(life => life.exchange())
      await whileAway(play, 5, () => stage.startFrom(original))
    }
  },
  {
    name: 'the same backup is restored a second time',
    layout: 'one server',
    isForLongRuns: true,
    async run(play) {
      const { stage } = play
      await begin(play)
      const backup = await stage.backUp()
      await whileAway(play, 10, () => stage.restore(backup))
      await play.each(life => life.exchange())
      await whileAway(play, 15, () => stage.restore(backup))
    }
  },
  {
    name: 'a backup is restored while the client runs',
    layout: 'one server',
    async run(play) {
      const { stage, each } = play
      await begin(play)
      // The session in the backup predates 20 messages that the client confirms later.
      let backup = ''
      await whileAway(play, 0, async () => {
        await each(life => life.write(10))
        backup = await stage.backUp()
      })
      await each(life => life.exchange())
      await each(life => life.exchange())
      await each(life => life.checkStored())
      await stage.restore(backup)
    }
  }
]
