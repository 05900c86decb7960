import { expect, it } from 'vitest'
import { withoutMetadata } from './picture-metadata.ts'

function cleaned(file: string): string | undefined {
  const parts = withoutMetadata(new Uint8Array(Buffer.from(file, 'latin1')))
  return parts && Buffer.concat(parts).toString('latin1')
}

// The parts in angle brackets must be removed.
it.each([
  [
    'JPEG',
    '\xff\xd8<\xff\xe1\0\x05GPS>\xff\xda\0\x02a\xff\0\xff\xd0b<\xff\xfe\0\x05GPS>\xff\xd9<GPS>'
  ],
  ['PNG', '\x89PNG\r\n\x1a\n\0\0\0\x01IDATa....<\0\0\0\x03iTXtGPS....>\0\0\0\0IEND....<GPS>'],
  ['GIF', 'GIF89a....\0..!\xf9\x01a\0<!\xfe\x03GPS\0>,........\0.\x01a\0;<GPS>']
])('removes the metadata of a %s, and accepts no part of one', (_, marked) => {
  const file = marked.replace(/[<>]/g, '')
  expect(cleaned(file)).toBe(marked.replace(/<.*?>/gs, ''))
  expect(cleaned(file.slice(0, -12))).toBeUndefined()
})

it('corrects the size and the flags of a WebP', () => {
  expect(cleaned('RIFF\x1a\0\0\0WEBPVP8X\x02\0\0\0\x1c\0XMP \x03\0\0\0GPS\0')).toBe(
    'RIFF\x0e\0\0\0WEBPVP8X\x02\0\0\0\x10\0'
  )
})
