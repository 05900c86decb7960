import { warningLog } from '../safe-log.ts'

/**
 * Warnings and errors become process warnings: they appear on stderr and in
 * `process.on('warning')`. `--disable-warning=NAME` turns one off.
 */
export const processWarnings = warningLog((code, line) => {
  process.emitWarning(line, { type: 'RingsetWarning', code })
})
