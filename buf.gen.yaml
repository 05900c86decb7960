version: v2
inputs:
  - directory: proto
    exclude_paths:
      - proto/ringset/api
plugins:
  - local: protoc-gen-ts_proto
    out: src/services/control/gen
    opt:
      - outputServices=grpc-js
      - outputJsonMethods=false
      - outputPartialMethods=true
      - env=node
      - esModuleInterop=true
      - importSuffix=.ts
      - forceLong=number
      - useExactTypes=false
      - useOptionals=none
      - removeEnumSuffix=true
      - globalThisPolyfill=false
