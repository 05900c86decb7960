import { z } from 'zod'
import { absolutePath, yesOrNo } from './fields.ts'

export const webConsole = z.strictObject({
  enabled: yesOrNo(true, {
    about: 'The entry points serve the [web console](../operate/console.md) at `/console/`.',
    tradeOff:
      'With it, the password or token of an administrator is enough to change the cluster from any network that reaches an entry point.',
    isSettable: true
  }),
  backupFolder: absolutePath({
    about:
      'The folder in which the console creates backups, on the machine of the entry point. Default: `backups` in the data folder.',
    tradeOff: 'A backup on the disk of the data takes its space, and is lost with it.'
  })
})
