quotas:
  - user: web
    limits: {producer_byte_rate: 5}
