/** Output, prompts, signals and exit codes. Every command loads it, so it must stay small. */

export {
  askYesOrNo,
  type ConfirmOptions,
  confirmingDeletion,
  destructive,
  isConfirmed,
  isInteractive,
  mustConfirm,
  withPlanOptions,
  withYes
} from '../cli/confirm.ts'
export { emit } from '../cli/emit.ts'
export { exitCodeOf, exitCodes, reportFailure, withDiskFault } from '../cli/failure.ts'
export { inputText, requireDecoded } from '../cli/input/decoded-input.ts'
export { refusePastedSecrets, withoutSecrets } from '../cli/input/secrets-in-text.ts'
export { program, registerCommandNames, withProgram } from '../cli/invocation.ts'
export { cutLine, LiveView } from '../cli/live-view.ts'
export { ProgressLine, withProgress } from '../cli/progress-line.ts'
export { StopSignals } from '../cli/stop-signals.ts'
export {
  bytesText,
  type Cells,
  type Colour,
  canRedraw,
  clean,
  coloured,
  durationText,
  endText,
  note,
  noteJson,
  noteText,
  outliveTerminal,
  paint,
  print,
  printJson,
  printJsonLine,
  printText,
  redrawLine,
  tableLines,
  tableRows,
  writeOut
} from '../cli/terminal.ts'
export { columnsOf, widthOf, wrap, wrapLines } from '../cli/wrap.ts'
