import { defineMessages } from '../i18n.ts';

export const t = defineMessages({
  switches: ['Emergency switches', 'Notfallschalter', 'Аварийные переключатели', 'Interruptores de emergencia'],
  hoursAndSwitches: ['Hours and switches', 'Zeiten und Schalter', 'Часы и переключатели', 'Horario e interruptores'],
  activeSwitches: ['Switches that are on', 'Eingeschaltete Schalter', 'Включённые переключатели', 'Interruptores activados'],
  turnOn: ['Turn on', 'Einschalten', 'Включить', 'Activar'],
  turnOff: ['Turn off', 'Ausschalten', 'Выключить', 'Desactivar'],
  off: ['Off', 'Aus', 'Выключен', 'Desactivado'],
  onSince: [
    (time: string) => `On since ${time}`,
    (time: string) => `Eingeschaltet seit ${time}`,
    (time: string) => `Включён с ${time}`,
    (time: string) => `Activado desde ${time}`,
  ],
});
