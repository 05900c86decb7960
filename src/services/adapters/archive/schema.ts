import { RingsetError } from '@ringset/base'
import pg from 'pg'
import type { Sql } from './database.ts'
import { readOwner } from './owner.ts'

/**
 * The statements that bring the schema from one version to the next. Add a change at the end, and
 * never alter the result of a released migration. Each statement is idempotent and takes constant
 * time. Nodes of the previous release still write during an upgrade, so a new column needs a
 * default.
 */
const migrations: readonly (readonly string[])[] = [
  [
    'CREATE TABLE IF NOT EXISTS migrations (version integer PRIMARY KEY)',
    `CREATE TABLE IF NOT EXISTS messages (
      conversation text NOT NULL,
      msgid bigint NOT NULL,
      sender text NOT NULL,
      device_id text NOT NULL,
      kind smallint NOT NULL,
      type smallint NOT NULL,
      target bigint NOT NULL,
      sent_at timestamptz NOT NULL,
      withheld boolean NOT NULL,
      recalled boolean NOT NULL,
      text text,
      word_keys integer[],
      encoded bytea NOT NULL,
      owner_checked boolean NOT NULL DEFAULT false,
      PRIMARY KEY (conversation, msgid)
    )`,
    'CREATE INDEX IF NOT EXISTS messages_by_target ON messages (conversation, target) WHERE target > 0',
    'CREATE INDEX IF NOT EXISTS messages_by_word ON messages USING gin (word_keys)',
    `CREATE TABLE IF NOT EXISTS cluster (
      one boolean PRIMARY KEY CHECK (one),
      id text NOT NULL,
      timeline jsonb,
      replaced text[] NOT NULL DEFAULT '{}'
    )`,
    `CREATE TABLE IF NOT EXISTS positions (
      slot integer PRIMARY KEY,
      era bigint NOT NULL,
      generation bigint NOT NULL,
      position bigint NOT NULL,
      scan_after text,
      conversation text,
      msgid bigint
    )`,
    `CREATE TABLE IF NOT EXISTS gaps (
      conversation text NOT NULL,
      first bigint NOT NULL,
      last bigint NOT NULL,
      state text NOT NULL,
      PRIMARY KEY (conversation, first)
    )`,
    "CREATE INDEX IF NOT EXISTS missing_gaps ON gaps (conversation) WHERE state = 'missing'",
    `CREATE TABLE IF NOT EXISTS disappearances (
      conversation text NOT NULL,
      first bigint NOT NULL,
      last bigint NOT NULL,
      PRIMARY KEY (conversation, first)
    )`,
    `CREATE TABLE IF NOT EXISTS abandoned_messages (
      LIKE messages,
      former_owner text NOT NULL,
      PRIMARY KEY (conversation, msgid, former_owner)
    )`,
    'CREATE INDEX IF NOT EXISTS abandoned_by_sender ON abandoned_messages (sender)',
    `CREATE TABLE IF NOT EXISTS replies (
      conversation text NOT NULL,
      root bigint NOT NULL,
      msgid bigint NOT NULL,
      PRIMARY KEY (conversation, root, msgid)
    )`
  ],
  [
    `CREATE TABLE IF NOT EXISTS rekeying (
      one boolean PRIMARY KEY DEFAULT true CHECK (one),
      conversation text NOT NULL DEFAULT '',
      msgid bigint NOT NULL DEFAULT 0,
      is_done boolean NOT NULL DEFAULT false
    )`,
    `CREATE TABLE IF NOT EXISTS rekeying_queue (
      id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
      conversation text NOT NULL,
      msgid bigint NOT NULL
    )`,
    'CREATE INDEX IF NOT EXISTS rekeying_by_place ON rekeying_queue (conversation, msgid)',
    `CREATE OR REPLACE FUNCTION queue_rekeying() RETURNS trigger LANGUAGE plpgsql
      SET search_path FROM CURRENT AS $$ BEGIN
        INSERT INTO rekeying_queue (conversation, msgid) VALUES (NEW.conversation, NEW.msgid);
        RETURN NULL;
      END $$`,
    'DROP TRIGGER IF EXISTS former_keys ON messages',
    `CREATE TRIGGER former_keys AFTER INSERT OR UPDATE OF word_keys ON messages FOR EACH ROW
      WHEN (NEW.word_keys IS NOT NULL
        AND current_setting('ringset.search_keys', true) IS DISTINCT FROM 'current')
      EXECUTE FUNCTION queue_rekeying()`
  ]
]

/** The result of the first migration, and the schema of version 1.1.0. */
const oldestVersion = 2
export const schemaVersion = oldestVersion + migrations.length - 1
const tables = [
  'migrations',
  'messages',
  'cluster',
  'positions',
  'gaps',
  'disappearances',
  'replies',
  'abandoned_messages',
  'rekeying',
  'rekeying_queue'
]

/** Throws ARCHIVE_UNSUITABLE unless the server can store every message durably. */
export async function checkServer(sql: Sql): Promise<void> {
  const problems = await sql<{ problem: string }>(
    `SELECT problem FROM (VALUES
       (current_setting('transaction_read_only') = 'on', 'the database is read-only or a standby'),
       (current_setting('fsync') = 'off', 'fsync is off'),
       (getdatabaseencoding() NOT IN ('UTF8', 'SQL_ASCII'),
         'the encoding is ' || getdatabaseencoding() || ' instead of UTF8')
     ) AS checks (fails, problem) WHERE fails
     UNION ALL
     SELECT 'table ' || name || ' ' || problem
     FROM unnest($1::text[]) AS name JOIN pg_class ON oid = to_regclass(name), LATERAL (
       SELECT 'is unlogged' WHERE relpersistence <> 'p'
       UNION ALL SELECT 'has row security' WHERE row_security_active(oid)
       UNION ALL SELECT 'lacks the privilege ' || privilege
       FROM unnest('{SELECT,INSERT,UPDATE,DELETE}'::text[]) AS privilege
       WHERE NOT has_table_privilege(oid, privilege)
     ) AS checks (problem)`,
    [tables]
  )
  if (problems.length === 0) return
  throw new RingsetError('ARCHIVE_UNSUITABLE', problems.map(problem => problem.problem).join('; '))
}

/** Creates any missing parts of the schema. Takes no table locks if the schema is complete. */
export async function migrate(sql: Sql, schema: string): Promise<void> {
  await sql('SELECT pg_advisory_xact_lock(hashtext($1))', [`ringset ${schema}`])
  if (await isComplete(sql, schema)) return
  const [{ hasOwner } = {}] = await sql<{ hasOwner?: boolean }>(
    `SELECT to_regclass('cluster') IS NOT NULL AS "hasOwner"`
  )
  // Throws if the archive format is too old.
  if (hasOwner) await readOwner(sql)
  // Check first, because a user without permission is refused even if the schema already exists.
  const known = await sql('SELECT 1 FROM pg_namespace WHERE nspname = $1', [schema])
  if (known.length === 0) await sql(`CREATE SCHEMA ${pg.escapeIdentifier(schema)}`)
  // Limit the lock wait, because readers queue behind a statement that is waiting for a lock.
  await sql("SET LOCAL lock_timeout = '1s'")
  for (const [i, statements] of migrations.entries()) {
    for (const statement of statements) await sql(statement)
    await sql('INSERT INTO migrations VALUES ($1) ON CONFLICT DO NOTHING', [oldestVersion + i])
  }
}

async function isComplete(sql: Sql, schema: string): Promise<boolean> {
  const present = 'SELECT 1 FROM pg_tables WHERE schemaname = $1 AND tablename = ANY ($2)'
  if ((await sql(present, [schema, tables])).length < tables.length) return false
  return (await sql('SELECT 1 FROM migrations WHERE version = $1', [schemaVersion])).length > 0
}
