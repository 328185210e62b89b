var o={ß:"ss",æ:"ae",œ:"oe",đ:"d",ı:"i",ł:"l",ø:"o"};function n(e){return e.toLowerCase().normalize("NFD").replace(/[\u0300-\u036f]/g,"").replace(/[ßæœđıłø]/g,r=>o[r]??r)}export{n as a};
