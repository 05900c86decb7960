/** The source of each entry point of the SDK, by the name of its files in `dist/sdk`. */
export const sdkEntries = {
  backend: 'src/sdk/backend/backend.ts',
  client: 'src/sdk/client/node/node.ts',
  testing: 'src/sdk/testing/testing.ts',
  browser: 'src/sdk/client/browser/browser.ts',
  calls: 'src/sdk/calls/calls.ts',
  'react-native': 'src/sdk/client/react-native/react-native.ts'
} as const

export type SdkEntry = keyof typeof sdkEntries
