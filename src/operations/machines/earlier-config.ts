/*
 * Reads a configuration that an earlier release has stored: in a backup, or on a machine that is
 * about to be upgraded. An operator cannot edit those copies. A file that nodes load is never read
 * this way.
 */

import { type ClusterConfig, checkConfigText, everyone } from '@ringset/control/config'
import { parseDocument } from 'yaml'

/** Rewrites the text for this release, and describes each change. */
export function modernized(text: string): { text: string; changes: string[] } {
  const document = parseDocument(text)
  const changes = checkConfigText(text).problems.flatMap(({ field, rule }) => {
    const path = field.split('.')
    if (rule === 'unknown-field' && document.hasIn(path) && document.deleteIn(path))
      return `\`${field}\` is not a setting of this version, and is left out.`
    if (rule !== 'admission-is-explicit') return []
    document.setIn(path, document.createNode([everyone], { flow: true }))
    return `\`${field}\` was empty, which admitted everyone, and becomes ["${everyone}"].`
  })
  return { text: changes.length === 0 ? text : document.toString({ lineWidth: 0 }), changes }
}

/** Undefined if the text is invalid. */
export function earlierConfig(text: string): ClusterConfig | undefined {
  return checkConfigText(modernized(text).text).config
}
