import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { configurationId, loadConfig } from '@ringset/control/config'
import { expect, it, onTestFinished } from 'vitest'
import { ConfigWatch } from './config-watch.ts'

it('names the changes that need a restart of this node, and no others', () => {
  const folder = mkdtempSync(join(tmpdir(), 'ringset-watch-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const [configFile, module] = [join(folder, 'c.yaml'), join(folder, 'hook.mjs')]
  const text = `${readFileSync('cluster-configs/three-machines.yaml', 'utf8')}hook: { module: ${module} }\n`
  writeFileSync(configFile, text)
  writeFileSync(module, 'first')
  const config = loadConfig(configFile)
  const [own, other] = config.nodes
  const watch = new ConfigWatch({ config, nodeId: own!.id, configFile, secretsDirectory: folder })
  const id = configurationId(text)
  const after = (edited: string) => {
    writeFileSync(configFile, edited)
    return watch.present(true)
  }
  expect(after(`${text}# a comment\n`)).toMatchObject({ id, changed: [] })
  expect(after(text.replace(other!.zone, 'new')).changed).toEqual([])
  expect(after(text.replace(own!.zone, 'new')).changed).toEqual(['nodes'])
  expect(after(`${text}sms: { partsPerDay: 7 }\n`).changed).toEqual(['sms.partsPerDay'])
  expect(after(`${text}smss: {}\n`).unusable).toContain('smss')
  writeFileSync(module, 'second')
  expect(after(text)).toMatchObject({ id, changed: [module] })
})
