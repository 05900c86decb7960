export { Version } from '@cyclonedx/cyclonedx-library/Spec'
export { JsonStrictValidator } from '@cyclonedx/cyclonedx-library/Validation'
