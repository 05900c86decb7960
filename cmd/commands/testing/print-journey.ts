import { counted, RingsetError } from '@ringset/base'
import { type Colour, clean, paint, print, printJson } from '@ringset/operations/terminal'
import { follow, type Recording, type Step } from '@ringset/verify/check'

export const messageHelp = 'its number, SESSION#MSGID, or the text of a violation that names it'

const colours: Partial<Record<Step['kind'], Colour>> = {
  commit: 'green',
  fault: 'yellow',
  log: 'dim'
}

/** Prints what happened to a message. Throws USAGE if the recording does not have it. */
export function printJourney(recording: Recording, message: string, isJson: boolean): void {
  // Remove line breaks, because the violation text may have been copied from wrapped output.
  const [journey] = follow(recording, [message.replaceAll(/\n */g, ' ')])
  if (journey === undefined) {
    throw new RingsetError('USAGE', `the run has no message ${message}: specify ${messageHelp}`)
  }
  if (isJson) {
    printJson(journey)
    return
  }
  print(clean(journey.summary))
  for (const { at, kind, from, to, text } of journey.steps) {
    const source = kind === 'fault' ? '' : to === undefined ? `${from} ` : `${from} → ${to}  `
    const line = clean(`${at.toFixed(4).padStart(9)}  ${kind.padEnd(6)}  ${source}${text}`)
    const colour = colours[kind]
    print(colour === undefined ? line : paint(line, colour))
  }
  if (journey.omitted > 0) print(`Not shown: ${counted(journey.omitted, 'further step')}.`)
}
