/** The parsers for what people type or save. */

export { fileText } from '../input/file-text.ts'
export { foldName } from '../input/fold-name.ts'
export { readWords, separator, splitList } from '../input/list.ts'
export { normalized } from '../input/normal-form.ts'
export { foldedWithBreaks, searchFolded, softBreak } from '../input/search-fold.ts'
export { readTime, type TimeMeaning } from '../input/time.ts'
export { Unreadable, unquoted } from '../input/unreadable.ts'
export {
  accountUid,
  isMistypedAddress,
  namesOfAll,
  readUser,
  readUsers,
  type TypedUser,
  userText
} from '../input/user.ts'
export {
  endOfString,
  hasLoneSurrogate,
  parseExactJson,
  parseJson,
  parseWithLongNumbers,
  withSortedKeys
} from '../parse-json.ts'
