# The template "Book an appointment", which docs/guides/ivr/ivr-templates.md describes.
# Replace the lookup's URL and the queue `support` with your own.
kind: Flow
name: book-appointment
title: Book an appointment
agent-request: { queue: support }
steps:
  - set: { language: ru }
  - say: book-appointment-welcome
  - ask: book-appointment-ask-name
    keep: name
    type: text
    tries: 2
  - label: day
    ask: book-appointment-ask-day
    keep: day
    type: date
    dates: future
    keypad-prompt: book-appointment-day-keys
    otherwise: { jump: agent }
  - ask: book-appointment-ask-time
    keep: time
    type: time
    keypad-prompt: book-appointment-time-keys
    otherwise: { jump: agent }
  - http-lookup: https://calendar.example.com/appointments
    method: POST
    send: { caller: caller, name: name, day: day, time: time }
    keep: { status: status }
    within: 5s
    otherwise: { jump: failed }
  - when: { kept: { status: booked } }
    jump: booked
  - when: { kept: { status: taken } }
    jump: taken
  - label: failed
    say: book-appointment-booking-failed
  - label: agent
    queue: support
  - hang-up: { prompt: too-many }
  - label: booked
    say: [ book-appointment-booked, { date: day }, { time: time } ]
  - hang-up: { prompt: book-appointment-farewell }
  - label: taken
    say: book-appointment-time-taken
  - jump: day
---
kind: Prompt
name: book-appointment-welcome
text:
  ru: Спасибо за звонок.
---
kind: Prompt
name: book-appointment-ask-name
text:
  ru: Я могу записать вас на приём. Как вас зовут?
---
kind: Prompt
name: book-appointment-ask-day
text:
  ru: В какой день вы хотели бы прийти?
---
kind: Prompt
name: book-appointment-day-keys
text:
  ru: "Можно также набрать четыре цифры: две для числа и две для месяца. Затем нажмите решётку."
---
kind: Prompt
name: book-appointment-ask-time
text:
  ru: В какое время?
---
kind: Prompt
name: book-appointment-time-keys
text:
  ru: "Можно также набрать время четырьмя цифрами. Например, четырнадцать тридцать: один, четыре, три, ноль."
---
kind: Prompt
name: book-appointment-booking-failed
text:
  ru: Не удалось подтвердить запись. Вам поможет оператор.
---
kind: Prompt
name: book-appointment-booked
text:
  ru: Вы записаны.
---
kind: Prompt
name: book-appointment-farewell
text:
  ru: До свидания.
---
kind: Prompt
name: book-appointment-time-taken
text:
  ru: К сожалению, это время занято. Выберите другое или попросите оператора.
