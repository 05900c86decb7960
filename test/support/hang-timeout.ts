/** These runs start two large clusters at a time, possibly beside other work. */
const factor = ['gate', 'checkers', 'explore'].includes(process.env.RINGSET_RUN ?? '') ? 4 : 1

/** Extends a timeout in those runs, so that it detects a hang rather than a slow machine. */
export const hangTimeoutMs = (usualMs: number): number => factor * usualMs
