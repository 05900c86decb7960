import { describe, expect, it } from 'vitest'
import { importsOf } from '../support/long-runs.ts'
import { missingPackages, programPath } from '../support/programs.ts'
import { readText, writtenFiles } from './files.ts'

describe('programs other than Node', () => {
  it('are named with their installation if they are missing', () => {
    expect(() => programPath('Chromium', { PATH: '' })).toThrow('apt-get install chromium')
    expect(() => programPath('Chromium', { RINGSET_BROWSER: '/none' })).toThrow('is /none, which')
    expect(missingPackages('aptPackage', { PATH: '' })).toContain('chromium-headless-shell')
    expect(missingPackages('aptPackage', { PATH: '' })).not.toContain('ffmpeg')
    expect(missingPackages('aptPackage', { PATH: '', RINGSET_RUN: 'gate' })).toContain('ffmpeg')
    expect(programPath('Chromium', { RINGSET_BROWSER: process.execPath })).toBe(process.execPath)
  })

  it('are not needed by `npm test`', () => {
    const others = writtenFiles()
      .filter(path => !path.endsWith('.integration.test.ts'))
      .filter(path => /^(?!test.(integration|long|media|tidy)).*\.test\.ts$/.test(path))
    const launchers = /support\/(browser|client-page|programs)\.ts/
    expect(others.filter(path => launchers.test(readText(path)))).toEqual([])
  })
})

it('`npm test` imports none of the development tools', () => {
  const usesTools = (path: string) => [...importsOf(path)].some(name => name.startsWith('tools/'))
  const quickFiles = writtenFiles()
    .filter(path => /^(?!test.(integration|long|media)).*\.test\.ts$/.test(path))
    .filter(path => !/\.(slow|integration)\.test\.ts$/.test(path))
  expect(quickFiles.filter(usesTools)).toEqual([])
  expect(usesTools('test/integration/chat-page.test.ts')).toBe(true)
})
