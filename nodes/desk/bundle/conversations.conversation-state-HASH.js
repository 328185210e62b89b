import{a as e,b as o}from"./conversations.messages-HASH.js";function n({state:i,flow:t},r){return t?e.inFlow(r.of("Flow",t)):o[i]}export{n as a};
