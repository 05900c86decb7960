import * as fc from 'fast-check'
import { it } from 'vitest'
import { type StoreHarness, writeAll } from './store-contract.ts'
import { type ModelOperation, ModelStore } from './store-model.ts'

/** A store must behave like `ModelStore`. */
export function describeModel(name: string, open: () => Promise<StoreHarness>): void {
  it(`${name} behaves like the model under any sequence of operations`, async () => {
    await fc.assert(
      fc.property(fc.array(operation, { maxLength: 40 }), async operations => {
        const fresh = await open()
        try {
          await runAgainstModel(fresh, operations)
        } finally {
          await fresh.dispose()
        }
      }),
      { numRuns: 30 }
    )
  }, 60_000)
}

type Operation = ModelOperation | { do: 'settle' | 'reopen' }

const operation: fc.Arbitrary<Operation> = fc.oneof(
  fc.record({
    do: fc.constant('append' as const),
    count: fc.integer({ min: 1, max: 6 }),
    bytes: fc.integer({ min: 0, max: 60 }),
    newTerm: fc.boolean()
  }),
  fc.record({ do: fc.constant('truncate' as const), back: fc.integer({ min: 0, max: 8 }) }),
  fc.record({
    do: fc.constant('apply' as const),
    count: fc.integer({ min: 0, max: 4 }),
    key: fc.integer({ min: 0, max: 5 }),
    delete: fc.boolean()
  }),
  fc.record({ do: fc.constant('compact' as const), keep: fc.integer({ min: 0, max: 4 }) }),
  fc.record({ do: fc.constantFrom('settle' as const, 'reopen' as const) })
)

async function runAgainstModel(
  harness: StoreHarness,
  operations: readonly Operation[]
): Promise<void> {
  let store = await harness.group('g')
  const model = new ModelStore()
  for (const it of operations) {
    switch (it.do) {
      case 'settle':
        await writeAll(harness, store, { sync: true })
        break
      case 'reopen':
        await writeAll(harness, store, { sync: true })
        await harness.reopen()
        store = await harness.group('g')
        model.checkRecovered(store)
        break
      default: {
        const write = model.next(it)
        if (write !== undefined) store.write(write, () => {})
      }
    }
    model.check(store, it.do === 'settle' || it.do === 'reopen')
  }
}
