import { expect, it, onTestFinished } from 'vitest'
import { Database } from '../../src/services/adapters/archive/database.ts'
import { certificateFiles } from '../support/certificates.ts'
import { Postgres } from '../support/receivers.ts'

const query =
  "SELECT CASE WHEN ssl THEN 'TLS' ELSE 'plain' END AS how FROM pg_stat_ssl WHERE pid = pg_backend_pid()"
const [own, other] = (['first', 'second'] as const).map(name => certificateFiles(name).certificate)
const queries = [
  '',
  'sslmode=disable',
  'sslmode=prefer',
  'sslmode=require',
  'ssl=true',
  `sslmode=require&sslrootcert=${other}`,
  'sslmode=verify-ca',
  `sslmode=verify-ca&sslrootcert=${own}`,
  `sslmode=verify-ca&sslrootcert=${other}`,
  'sslmode=verify-full',
  `sslmode=verify-full&sslrootcert=${own}`,
  'sslmode=on'
]

async function byRingset(url: string) {
  const database = new Database({ url, schema: 'public', timeoutMs: 30_000 })
  const rows = database.transaction('read', sql => sql(query)).finally(() => database.close())
  return await rows.then(
    ([{ how }]) => how,
    () => 'refused'
  )
}

it('the archive connects as psql does, to a server without and with TLS', async () => {
  const postgres = await new Postgres().start()
  onTestFinished(() => postgres.close())
  const byPsql = (url: string) => {
    try {
      return postgres.psql(url, query)
    } catch {
      return 'refused'
    }
  }
  for (const usual of ['plain', 'TLS']) {
    for (const url of queries.map(one => `${postgres.url}?${one}`))
      expect(await byRingset(url), url).toBe(byPsql(url))
    expect(await byRingset(postgres.url)).toBe(usual)
    await postgres.kill()
    postgres.offerTls()
    await postgres.start()
  }
})
