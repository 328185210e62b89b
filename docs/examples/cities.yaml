# One team answers for several cities. Part of the calls still go to the old system, with their data in a SIP header.
--- { kind: Centre, name: main, zone: Europe/Berlin, country: DE, language: de, restrict_transfers: true }
--- { kind: Trunk, name: old-system, addresses: [192.0.2.40], hosts: [{ host: 192.0.2.40, port: 5060 }], prefixes: ["7"], send_headers: { X-City: city } }
--- { kind: Table, name: cities, rows: { "+4930555000": { name: Berlin }, "+4940555000": { name: Hamburg } } }
--- { kind: Number, name: "+4930555000", route: { flow: city } }
--- { kind: Number, name: "+4940555000", route: { flow: city } }
--- { kind: Queue, name: dispatch, strategy: round-robin, tiers: { 2: 30s } }
--- { kind: Agent, name: reserve, queues: [{ name: dispatch, tier: 2 }] }
---
kind: Flow
name: city
steps:
  - set:
      data:
        city: { expr: "tables.cities[number].name" }
        caller-name: { expr: "tables.cities[number].name + ' ' + caller" }
  - when: { expr: "vars.city == 'Hamburg'" }
    sip: "sip:7000@192.0.2.40"
  - queue: dispatch
