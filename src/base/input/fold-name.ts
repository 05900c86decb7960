/** Folds a name so that the spellings that differ only in case or normalization match. */
export function foldName(name: string): string {
  // The three case conversions also unify the forms of the sharp s.
  return name.toLowerCase().toUpperCase().toLowerCase().normalize()
}
