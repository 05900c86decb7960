import { z } from 'zod'
import { absolutePath, yesOrNo } from './fields.ts'

export const webConsole = z.strictObject({
  enabled: yesOrNo(true, {
    about:
      'Whether the entry points serve the [web console](../operate/console.md) at `/console/`.',
    tradeOff:
      "When enabled, an administrator's password or token is enough to change the cluster from any network that reaches an entry point.",
    isSettable: true
  }),
  backupFolder: absolutePath({
    about:
      "The folder in which the console creates backups, on the entry point's machine. Default: `backups` in the data directory.",
    tradeOff: 'A backup on the data disk uses its space and is lost if that disk fails.'
  })
})
