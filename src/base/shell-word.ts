/** Quotes a value for a POSIX shell, unless it is a plain word. Printed commands use it. */
export function shellWord(value: string | number): string {
  const word = `${value}`
  return /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`
}
