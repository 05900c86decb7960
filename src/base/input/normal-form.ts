/** Matches every character whose decomposition begins with a combining mark. */
const mark = '[\\p{M}\\uff9e\\uff9f]'
/**
 * The maximum run of combining marks. No language needs more: see the Stream-Safe Text Format in
 * UAX 15, section 13.
 */
const marksMax = 30
const marks = new RegExp(`(${mark}{2,${marksMax}})${mark}*`, 'gu')

/**
 * Like `normalize`, but in linear time. The built-in sorts each run of combining marks in quadratic
 * time, so this function keeps only the first 30 marks of a run.
 */
export function normalized(text: string, form: 'NFC' | 'NFD' | 'NFKC' | 'NFKD'): string {
  return text.replace(marks, '$1').normalize(form)
}
