/** In the order of their numbers in packets. */
export const deviceClasses = ['mobile', 'desktop', 'web', 'bot'] as const
export type DeviceClass = (typeof deviceClasses)[number]
