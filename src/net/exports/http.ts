/** Outgoing HTTP, and the S3 client. */

export { textOfBody } from '../body-text.ts'
export { type HttpAnswer, HttpClient, outboundFetch, PublicHttpClient } from '../http-client.ts'
export { type BucketPlace, S3Client, type S3Failure, type S3Request } from '../s3-client.ts'
export { xmlTexts } from '../xml-texts.ts'
