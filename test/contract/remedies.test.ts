import { type Check, checksOf, healthOf, remedyText } from '@ringset/control/health'
import { nodeFeatures } from '@ringset/features/node'
import { describe, expect, it } from 'vitest'
import { findingLines } from '../../cmd/commands/cluster/doctor.ts'
import { Alerts } from '../../src/operations/console/alerts.ts'
import { action } from '../../src/operations/console/api/actions.ts'
import { remedyParts } from '../../src/web/console/model/remedy.ts'
import { MemoryRecords } from '../support/memory-records.ts'

/** The health of a cluster in which this check, and no other, has found something. */
function healthWith(check: Check) {
  const find = () => [{ subject: 'it', text: 'it is broken' }]
  return healthOf({ atMs: 0, nodes: [], table: undefined }, [{ ...check, find }])
}

const squeezed = (text: string): string => text.replaceAll(/\s|npx /g, '').toLowerCase()

describe.each(checksOf(nodeFeatures))('the remedy of $code', check => {
  const health = healthWith(check)
  const { remedy, steps = remedy } = health.findings[0]!
  const words = squeezed(remedyText(check.remedy))

  it('is whole on the command line', () => {
    expect(words).not.toBe('')
    expect(squeezed(findingLines(health.findings).join(' '))).toContain(words)
  })

  it('is whole in the console, with a valid action behind each button', () => {
    const { alerts } = new Alerts(new MemoryRecords().records, [check]).evaluate(health)
    expect(alerts.map(alert => alert.remedy)).toEqual(
      check.alertMinutes === undefined ? [] : [steps]
    )
    for (const mayAct of [false, true]) {
      const parts = remedyParts(steps, { mayAct, hasLab: true })
      expect(squeezed(remedyText(parts))).toContain(words)
      const buttons = parts.filter(part => typeof part !== 'string')
      expect(buttons.length > 0).toBe(mayAct && typeof check.remedy !== 'string')
      for (const button of buttons) expect(action.parse(button.action)).toEqual(button.action)
    }
  })
})

it('a console that cannot start nodes shows the command instead of a button', () => {
  const step = { words: 'run it', label: 'Restore', action: { do: 'restore', node: 'n1' } } as const
  expect(remedyParts([step], { mayAct: true, hasLab: true })).toEqual([step])
  expect(remedyParts([step], { mayAct: true, hasLab: false })).toEqual(['Run it.'])
})
