import { execFileSync } from 'node:child_process'
import { chownSync, existsSync, readFileSync, realpathSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { freePorts } from '@ringset/operations/launch'
import pg from 'pg'
import { stringify } from 'yaml'
import { programPath } from '../support/programs.ts'
import { type Contender, type Service, userName } from './contender.ts'
import type { Sandbox } from './sandbox.ts'
import { connectXmpp, domain, password } from './xmpp-client.ts'

const schemaFile = '/usr/share/ejabberd/sql/pg.sql'
const host = '127.0.0.1'
/** By default Erlang spins while it waits for work, which takes CPU time from PostgreSQL. */
const erlOptions = ['+sbwt', 'none', '+sbwtdcpu', 'none', '+sbwtdio', 'none', '-noinput']

interface Installation {
  readonly erl: string
  readonly env: NodeJS.ProcessEnv
  readonly postgres: string
}

/** One node of Debian's ejabberd, which archives each message in PostgreSQL. */
export function ejabberd(): Contender {
  // `ejabberdctl` would use the system's account and leave `epmd` running, so it only tells us
  // where Erlang and the libraries are.
  const script = readFileSync(programPath('ejabberd'), 'utf8')
  const setting = (name: string) => new RegExp(`^${name}=["']?([^"'\\n]+)`, 'm').exec(script)?.[1]
  const erl = setting('ERL') ?? 'erl'
  const env = { ...process.env, ERL_LIBS: setting('ERL_LIBS'), ERL_CRASH_DUMP_BYTES: '0' }
  const postgres = realpathSync(programPath('PostgreSQL'))
  const probe = `application:load(ejabberd),
    io:format("~p ~p", [application:get_key(ejabberd, vsn), code:which(pgsql)]), halt().`
  const found = `${execFileSync(erl, [...erlOptions, '-eval', probe], { env })}`
  if (found.includes('non_existing') || !existsSync(schemaFile)) {
    throw new Error(
      'ejabberd lacks its driver or schema for PostgreSQL. Install them with `apt-get install ejabberd erlang-p1-pgsql`.'
    )
  }
  const postgresVersion = /\d+/.exec(`${execFileSync(postgres, ['--version'])}`)
  return {
    name: `ejabberd ${/[\d.]+/.exec(found)} with PostgreSQL ${postgresVersion}`,
    guarantee: 'on one disk; delivery is tracked in memory',
    warmUpSeconds: 2,
    start: (sandbox, users) => start({ erl, env, postgres }, sandbox, users)
  }
}

/** PostgreSQL with its default settings, which sync each commit. */
async function startPostgres(program: string, port: number, sandbox: Sandbox) {
  const cwd = sandbox.folder()
  // PostgreSQL refuses to run as root.
  const nobody = process.getuid!() === 0 ? { uid: 65_534, gid: 65_534 } : undefined
  if (nobody) chownSync(cwd, nobody.uid, nobody.gid)
  const init = ['-D', cwd, '-U', 'ejabberd', '-A', 'trust', '-E', 'UTF8', '--locale=C']
  execFileSync(join(dirname(program), 'initdb'), init, { ...nobody, cwd })
  const pid = await sandbox.serve(program, ['-D', cwd, '-h', host, '-p', `${port}`, '-k', ''], {
    ...nobody,
    cwd,
    readyText: 'ready to accept connections',
    // Unlike SIGKILL, this lets it release its shared memory.
    killSignal: 'SIGINT'
  })
  const database = new pg.Client({ host, port, user: 'ejabberd', database: 'postgres' })
  await database.on('error', sandbox.fail).connect()
  sandbox.defer(() => database.end())
  await database.query(readFileSync(schemaFile, 'utf8'))
  return { pid, database }
}

/** Only the modules that the load needs, and no traffic shaper. */
function configOf(port: number, databasePort: number): string {
  return stringify({
    hosts: [domain],
    loglevel: 'error',
    listen: [{ ip: host, port, module: 'ejabberd_c2s', backlog: 1_024 }],
    sql_type: 'pgsql',
    sql_server: host,
    sql_port: databasePort,
    sql_database: 'postgres',
    sql_username: 'ejabberd',
    modules: { mod_mam: { db_type: 'sql', default: 'always' }, mod_stream_mgmt: {} }
  })
}

async function start(
  { erl, env, postgres }: Installation,
  sandbox: Sandbox,
  users: number
): Promise<Service> {
  const [port, databasePort] = (await freePorts(2)) as [number, number]
  const { pid: databasePid, database } = await startPostgres(postgres, databasePort, sandbox)
  const cwd = sandbox.folder()
  const paths = {
    EJABBERD_CONFIG_PATH: join(cwd, 'ejabberd.yml'),
    EJABBERD_LOG_PATH: join(cwd, 'ejabberd.log')
  }
  writeFileSync(paths.EJABBERD_CONFIG_PATH, configOf(port, databasePort))
  const names = Array.from({ length: users }, (_, user) => `<<"${userName(user)}">>.\n`)
  writeFileSync(join(cwd, 'users'), names.join(''))
  const readyText = 'the users are registered'
  // The first query opens the connection pool. Messages that arrive before then would not be
  // archived.
  const register = `{selected, _, _} = ejabberd_sql:sql_query(<<"${domain}">>, [<<"SELECT 1">>]),
    {ok, Users} = file:consult("users"),
    [ok = ejabberd_auth:try_register(User, <<"${domain}">>, <<"${password}">>) || User <- Users],
    io:format("${readyText}~n").`
  const words = [...erlOptions, '-s', 'ejabberd', '-eval', register]
  const pid = await sandbox.serve(erl, words, { cwd, env: { ...env, ...paths }, readyText })
  return {
    pids: [pid, databasePid],
    connect: (user, onMessage) => connectXmpp(sandbox, port, user, onMessage),
    // ejabberd has no retryable errors. An error ends the run.
    refusals: async () => 0,
    // The archives of the sender and of the addressee have one row each.
    stored: async () => (await database.query('SELECT count(*) FROM archive')).rows[0].count / 2
  }
}
