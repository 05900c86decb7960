import { join } from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { deviceKinds } from '../bench/width/devices.ts'
import { customer, sendMany, shop } from '../bench/width/shapes.ts'
import { World } from '../bench/width/world.ts'
import { root } from '../tidy/files.ts'

const world = new World({
  program: join(root, 'dist/bin/ringset.js'),
  size: 10_000,
  seed: 1,
  calls: 1
})

beforeAll(() => world.start().then(() => world.once(shop)), 60_000)
afterAll(() => world.close())

/** The work that the rate limits have charged to users. */
async function workBytes(): Promise<number> {
  const { nodes } = await world.cluster.control.sample({ isFresh: true })
  return nodes[0]!.status!.metrics.user_work_bytes_total ?? 0
}

it.each(Object.keys(deviceKinds) as (keyof typeof deviceKinds)[])(
  'a new %s device of a shop with 1,200 conversations gets and pays for only later messages',
  async kind => {
    const visit = await deviceKinds[kind](world, 'shop')
    const before = await workBytes()
    expect(await visit()).toBe(0)
    for (const first of [0, 2]) {
      await sendMany(world, 3, i => ({ uid: customer(first + i), to: 'shop', body: 'a question' }))
      expect(await visit(3)).toBe(3)
    }
    // Comparing all conversations would cost more than a megabyte.
    expect((await workBytes()) - before).toBeLessThan(200_000)
  },
  60_000
)
