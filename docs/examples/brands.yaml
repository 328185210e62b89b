# Two brands share one flow and one team. A table has what differs between their numbers.
--- { kind: Centre, name: main, zone: Europe/London, country: GB }
--- { kind: Number, name: "+442079460001", route: { flow: brand } }
--- { kind: Number, name: "+442079460002", route: { flow: brand } }
--- { kind: Prompt, name: garden, text: Garden }
--- { kind: Prompt, name: kitchen, text: Kitchen }
--- { kind: Queue, name: garden, whisper: garden, callback: true, caller_id: "+442079460001" }
--- { kind: Queue, name: kitchen, whisper: kitchen, callback: true, caller_id: "+442079460002" }
--- { kind: RoutingProfile, name: both-brands, queues: [garden, kitchen] }
--- { kind: Destination, name: couriers, title: Couriers, number: "+442079460900" }
--- { kind: Table, name: trade-customers, rows: { "+447700900123": {} } }
---
kind: Table
name: brands
rows:
  "+442079460001": { title: Green Garden, queue: garden }
  "+442079460002": { title: Copper Kitchen, queue: kitchen }
---
kind: Flow
name: brand
steps:
  - call: describe-caller
  - say: { text: "Thank you for calling {brand}." }
  - queue: { expr: "tables.brands[number].queue" }
---
kind: Flow
name: describe-caller
steps:
  - set: { data: { brand: { expr: "tables.brands[number].title" } } }
  - when: { expr: "caller in tables['trade-customers']" }
    set: { priority: 2, data: { label: { expr: "vars.brand + ' trade: ' + caller" } } }
