/** What a drill can do to the user's program: see docs/operate/your-program.md. */
export const programFaults = ['kill', 'overlap', 'delay', 'cut', 'reset', 'freeze'] as const
export type ProgramFault = (typeof programFaults)[number]
