import { z } from 'zod'
import {
  bytes,
  count,
  file,
  kib,
  listOf,
  mib,
  milliseconds,
  text,
  webAddress,
  yesOrNo
} from './fields.ts'

const gib = 1024 * mib
const minuteMs = 60_000
const hourMs = 60 * minuteMs

const s3 = z.strictObject({
  url: webAddress({
    about:
      'URL of the S3-compatible bucket that stores the files. It may end with a key prefix: `https://s3.example.com/bucket/ringset`.',
    tradeOff: 'Each cluster needs its own bucket or prefix.'
  }),
  publicUrl: webAddress({
    about: "The bucket's URL as seen by users' devices, if it is different.",
    tradeOff:
      'A proxy in front of the bucket must preserve the host and path, because both are signed.'
  }),
  region: text('us-east-1', 64, {
    about: 'Region of the bucket.',
    tradeOff: 'Most stores other than Amazon S3 accept the default.'
  }),
  credentialsFile: file({
    about:
      'File on each node with the access key id on the first line and the secret key on the ' +
      'second.',
    tradeOff: 'The file is read for each request, so the key can be replaced without a restart.'
  })
})

const typePattern = z.string().regex(/^[a-z0-9.+-]{1,63}\/(\*|[a-z0-9.+_-]{1,127})$/, {
  error: 'must be a media type such as image/png or image/*'
})

export const files = z.strictObject({
  enabled: yesOrNo(true, {
    about: 'Whether users may upload [files](../operate/files.md).',
    tradeOff: 'Existing files can still be downloaded.',
    isSettable: true
  }),
  folder: file({
    about:
      'Directory for uploaded files, which all entry points must share. Default: `files` in the data directory, if all entry points are on one machine.',
    tradeOff: 'The directory is not replicated.'
  }),
  s3: s3.prefault({}),
  maxBytes: bytes({
    range: { initial: 256 * mib, min: kib, max: 5 * gib },
    plausible: ['512KiB', '5GiB'],
    about: 'Maximum file size.',
    tradeOff: 'A failed upload restarts from the beginning.',
    isSettable: true
  }),
  bytesPerUser: bytes({
    range: { initial: 10 * gib, min: 0, max: 1024 * 1024 * gib },
    plausible: ['20MiB', '5TiB'],
    about:
      'File storage quota per user. Each file counts as at least 16 KiB. 0 disables the limit.',
    tradeOff: 'Without a limit, one user can fill the store.',
    isSettable: true
  }),
  downloadsPerMinute: count({
    range: { initial: 1_200, min: 1, max: 1_000_000 },
    about:
      "Requests per minute to one user's signed URLs at each entry point. Downloads from an S3 store bypass the entry point.",
    tradeOff: 'Each thumbnail and each seek in a video counts as one request.',
    isSettable: true
  }),
  downloadBytesPerMinute: bytes({
    range: { initial: 512 * mib, min: kib, max: 1024 * gib },
    plausible: ['1MiB', '256GiB'],
    about:
      'Average number of bytes per minute that may be downloaded through the signed URLs of one user.',
    tradeOff:
      'Downloads in progress are completed. New downloads are rejected until the average falls ' +
      'below the limit.',
    isSettable: true
  }),
  types: listOf(typePattern, 100, {
    about: 'A media type that users may upload, or a family such as `image/*`.',
    tradeOff: 'If empty, all types are accepted. Active content is never shown in the browser.',
    isSettable: true
  }),
  reserveBytes: bytes({
    range: { initial: 2 * gib, min: 0, max: 1024 * 1024 * gib },
    plausible: ['16MiB', '1TiB'],
    about:
      'Uploads to the directory are rejected if they would leave less than this much free disk ' +
      'space.',
    tradeOff: "Keep this value above the routers' reserve, so that uploads cannot block messaging.",
    isSettable: true
  }),
  uploadMs: milliseconds({
    range: { initial: hourMs, min: 1_000, max: 24 * hourMs },
    plausible: ['1m', '1d'],
    about: 'Timeout for each upload.',
    tradeOff: 'If an entry point crashes, its unfinished uploads remain this long.',
    isSettable: true
  }),
  unsentMs: milliseconds({
    range: { initial: 24 * hourMs, min: 1_000, max: 30 * 24 * hourMs },
    plausible: ['10m', '30d'],
    about: 'An upload is deleted if it is not attached to a message within this time.',
    tradeOff: 'A device that is offline for longer cannot send its queued message.',
    isSettable: true
  }),
  addressMs: milliseconds({
    range: { initial: 10 * minuteMs, min: 2_000, max: 24 * hourMs },
    plausible: ['10s', '1d'],
    about: 'Lifetime of a download URL.',
    tradeOff: 'Until it expires, anyone who has the URL can use it, including removed members.',
    isSettable: true
  })
})
