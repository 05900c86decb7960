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

it.each(Object.keys(deviceKinds) as (keyof typeof deviceKinds)[])(
  'a new %s device of a shop with 1,200 conversations gets only the later messages',
  async kind => {
    const visit = await deviceKinds[kind](world, 'shop')
    expect(await visit()).toBe(0)
    for (const first of [0, 2]) {
      await sendMany(world, 3, i => ({ uid: customer(first + i), to: 'shop', body: 'a question' }))
      expect(await visit(3)).toBe(3)
    }
  },
  60_000
)
