import { entry } from './error-code-entry.ts'

/** Errors of calls. */
export const callErrors = {
  CALL_NOT_ALLOWED: entry(
    900,
    'not-done',
    false,
    'The cluster does not offer this call to this user.',
    'An operator can change the section `calls`.'
  ),
  CALL_OVER: entry(
    901,
    'not-done',
    false,
    'The call has ended, or continues on another device.',
    'Start a new call.'
  ),
  CALL_FULL: entry(
    902,
    'not-done',
    false,
    'The call has no free place.',
    'A room has one publisher. More than four members need `calls.mediaServers`.'
  ),
  MEDIA_FAILED: entry(
    903,
    'not-done',
    false,
    'A media server has failed.',
    'Try again. An operator can run `ringset doctor`.'
  )
} as const
