/** What an operator enters for a field. Lists and mappings have the kind `yaml`. */
export type SettingInput =
  | { readonly kind: 'text' | 'number' | 'duration' | 'size' }
  | { readonly kind: 'yaml'; readonly example: string }
  /** The choices are JSON. */
  | { readonly kind: 'choice'; readonly choices: readonly string[] }
