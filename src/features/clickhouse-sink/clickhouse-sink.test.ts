import { expect, it } from 'vitest'
import { reasonIn } from './clickhouse-sink.ts'

it.each([
  ["Database chat doesn't exist, e.what() = DB::Exception", "Database chat doesn't exist"],
  [
    'default: Authentication failed (password). (AUTHENTICATION_FAILED) (version 24.8.1)',
    'default: Authentication failed (password). (AUTHENTICATION_FAILED)'
  ],
  [`Cannot parse input: expected '"' before: 'ann", "msgid": 1'`, 'Cannot parse input'],
  ["Cannot parse string 'ann' as UInt64", 'Cannot parse string'],
  [
    "Constraint `c` is violated at row 1. Column values: uid = 'ann'",
    'Constraint `c` is violated at row 1.'
  ]
])('reports the reason of "%s", and no row', (message, reason) => {
  expect(reasonIn(`Code: 81, e.displayText() = DB::Exception: ${message}\n`)).toBe(reason)
})
