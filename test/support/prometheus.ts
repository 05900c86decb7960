import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { packagePath } from '@ringset/control/machine'
import { freePorts } from '@ringset/operations/launch'
import { parse, stringify } from 'yaml'
import { programPath } from './programs.ts'

const read = (name: string) =>
  readFileSync(packagePath('cluster-configs', 'monitoring', name), 'utf8')

/** Only intervals and addresses differ from the shipped files. `promtool` tests the delays. */
export async function startPrometheus(folder: string, targets: readonly string[]) {
  const [port] = await freePorts(1)
  const settings = parse(read('prometheus.yml'))
  settings.global = { scrape_interval: '1s', evaluation_interval: '500ms' }
  settings.scrape_configs[0].static_configs = [{ targets }]
  const file = (name: string) => join(folder, name)
  writeFileSync(file('prometheus.yml'), stringify(settings))
  writeFileSync(file('alerts.yml'), read('alerts.yml').replaceAll(/^ +for: .*\n/gm, ''))
  const flags = [
    `--config.file=${file('prometheus.yml')}`,
    `--storage.tsdb.path=${file('tsdb')}`,
    `--web.listen-address=127.0.0.1:${port}`
  ]
  const child = spawn(programPath('Prometheus'), flags, { stdio: 'ignore' })
  return {
    api: `http://127.0.0.1:${port}/api/v1`,
    async close(): Promise<void> {
      if (child.kill('SIGKILL')) await once(child, 'exit')
    }
  }
}
