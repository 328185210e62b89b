# Makes this folder a Buf module, for `buf generate` and `buf lint`.
version: v2
lint:
  use: [STANDARD]
  # These naming rules would rename released services, messages and enum values, which would break existing clients.
  except:
    - ENUM_VALUE_PREFIX
    - ENUM_ZERO_VALUE_SUFFIX
    - RPC_REQUEST_RESPONSE_UNIQUE
    - RPC_REQUEST_STANDARD_NAME
    - RPC_RESPONSE_STANDARD_NAME
    - SERVICE_SUFFIX
