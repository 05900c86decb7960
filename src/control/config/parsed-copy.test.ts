import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { loadConfig } from './config.ts'
import { parsedCopyOf, replaceConfigFile } from './parsed-copy.ts'

it('the parsed copy counts only for the text from which it was made', () => {
  const folder = mkdtempSync(join(tmpdir(), 'ringset-copy-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const [original, file] = ['cluster-configs/three-machines.yaml', join(folder, 'config.yaml')]
  const text = readFileSync(original, 'utf8')
  replaceConfigFile(file, text)
  expect(parsedCopyOf(file, text)).toBeDefined()
  expect(loadConfig(file)).toEqual(loadConfig(original))

  writeFileSync(file, `${text}sms: { partsPerDay: 7 }\n`)
  expect(loadConfig(file).sms.partsPerDay).toBe(7)
  replaceConfigFile(file, `${text}smss: {}\n`)
  expect(() => loadConfig(file)).toThrow(/config\.yaml:\d+:1: smss is unknown/)
  writeFileSync(file, text)
  writeFileSync(`${file}.parsed`, '{"text":')
  expect(loadConfig(file)).toEqual(loadConfig(original))
})
